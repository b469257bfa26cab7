# Any number of replicas of your own service, which calls AddFloodNode. See docs/guides/containers.md.
#   docker compose -f deploy/service/compose.yaml up --detach --scale shop=3
services:
  shop:
    image: shop
    restart: on-failure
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
    # An anonymous volume, because replicas cannot share a store. The image's user must own /data.
    volumes: [/data]
