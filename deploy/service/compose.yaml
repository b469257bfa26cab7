# Any number of replicas of your own service, which calls AddFloodNode. See docs/guides/containers.md.
#   docker compose -f deploy/service/compose.yaml up --wait --scale shop=3
services:
  shop:
    image: shop
    # Unlike on-failure, this policy also applies after a restart of the engine or the machine.
    restart: unless-stopped
    logging: &logging
      driver: json-file
      options: {max-size: 10m, max-file: "3"}
    # Handlers get up to 30 s (HostOptions.ShutdownTimeout), and the node then leaves within 4 s.
    stop_grace_period: 45s
    environment:
      Flood__Seeds: shop:4053
      # Give each environment its own label.
      Flood__Label: shop-production
      Flood__Hostname: "*"
      Flood__Port: "4053"
      # A replica that has joined stays in service when it loses all its peers.
      Flood__StayReady: "true"
      # Only for consumer groups, singleton tasks and durable subscriptions.
      Flood__Store__Path: /data/flood.db
      # The database of the outbox and the inbox. An update runs six replicas, and PostgreSQL allows 100 connections.
      # The .NET images lack the library for GSS encryption.
      ConnectionStrings__Shop: Host=db;Database=shop;Username=shop;Password=${SHOP_DB_PASSWORD:-shop};
        Maximum Pool Size=15;GSS Encryption Mode=Disable
    depends_on:
      db: {condition: service_healthy}
    # An anonymous volume, because replicas cannot share a store. The image's user must own /data, as in
    # samples/JobService/Dockerfile. `docker compose down` abandons the stores, whereas `docker compose stop` does not.
    volumes: [/data]
    # `up --wait` waits for this check. It uses bash, because the .NET images have no curl.
    healthcheck:
      test:
        - CMD
        - bash
        - -c
        - "exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /ready HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3
          && head -1 <&3 | grep -q ' 200 '"
      interval: 5s
      timeout: 4s
      # The time that a new replica may take to copy the data.
      start_period: 10m
  # The database that all replicas share. If you have a database server or need none, remove this service, its volume
  # and depends_on.
  db:
    image: postgres:17
    restart: unless-stopped
    logging: *logging
    environment:
      POSTGRES_DB: shop
      POSTGRES_USER: shop
      # Except for a trial, set SHOP_DB_PASSWORD before the first start, and for every later `up`.
      POSTGRES_PASSWORD: ${SHOP_DB_PASSWORD:-shop}
    volumes: ["database:/var/lib/postgresql/data"]
    # The check uses TCP, because the temporary server that initializes the volume listens only on a Unix socket.
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1, --username=shop]
      interval: 2s
      start_period: 1m
volumes:
  database: {}
