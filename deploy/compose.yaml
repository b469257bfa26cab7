# Three nodes of the flood CLI. Each serves its dashboard on a port of this machine.
#   docker compose -f deploy/compose.yaml up --build
#   http://127.0.0.1:8081 (and 8082, 8083): a message sent from one dashboard appears on the others
#   docker compose -f deploy/compose.yaml kill node-2
#     the others report it within 5 s; `up -d node-2` brings it back
name: flood

x-node: &node
  # node-1 builds the image that all nodes use.
  image: flood
  pull_policy: never
  # --quiet keeps the payloads out of the log.
  command: ["--http", "[::]:8080", "--json", "--quiet"]
  # Unlike on-failure, this policy also applies after a restart of the engine or the machine.
  restart: unless-stopped
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}
  # Longer than flood.leave-timeout (4s), so that the node can flush pending messages to its peers.
  stop_grace_period: 45s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment: &environment
    # .NET writes its diagnostics socket to /tmp, which is read-only here.
    DOTNET_EnableDiagnostics: "0"
    # Give each environment its own label.
    FLOOD_LABEL: production
    FLOOD_SEED_1: node-1:4053
    FLOOD_SEED_2: node-2:4053
    FLOOD_SEED_3: node-3:4053
    FLOOD_PORT: "4053"
    FLOOD_CAPACITY: "1000"
    # A restarted node resumes from its store. `down --volumes` deletes the stores.
    FLOOD_STORE: /data/flood.db
  healthcheck:
    test:
      - CMD
      - bash
      - -c
      - "exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /healthz HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n' >&3
        && head -1 <&3 | grep -q ' 200 '"
    interval: 5s
    timeout: 4s
    retries: 3
    start_period: 1m

services:
  node-1:
    <<: *node
    pull_policy: build
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["data-1:/data"]
    environment:
      <<: *environment
      FLOOD_HOST: node-1

  node-2:
    <<: *node
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["data-2:/data"]
    environment:
      <<: *environment
      FLOOD_HOST: node-2

  node-3:
    <<: *node
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["data-3:/data"]
    environment:
      <<: *environment
      FLOOD_HOST: node-3

volumes:
  data-1:
  data-2:
  data-3:
