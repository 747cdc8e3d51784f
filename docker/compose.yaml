# One node for a home. Devices in your network log in as admin with this password:
#
#   MINITRUE_PASSWORD=secret docker compose up -d
#
# Three nodes for a hall. They share a key, and the first one keeps the data that it has:
#
#   echo "MINITRUE_CLUSTER_KEY=$(openssl rand -hex 32)" >> .env
#   MINITRUE_PASSWORD=secret docker compose --profile hall up -d
#
# Three nodes on one machine outlive a crash and an upgrade, but not the machine. docs/cluster.md
# says how to use three machines.

name: minitrue

x-node: &node
  image: minitrue/minitrue:${MINITRUE_VERSION:-v0.2.0}
  environment:
    MINITRUE_PASSWORD: ${MINITRUE_PASSWORD:?choose a password for the user admin}
    MINITRUE_CLUSTER_KEY: ${MINITRUE_CLUSTER_KEY:-}
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  restart: unless-stopped
  stop_grace_period: 1m

services:
  minitrue:
    <<: *node
    command: [--node-id=minitrue, --advertise=minitrue]
    ports: ["8080:8080", "1883:1883"]
    volumes: ["minitrue:/data"]

  second:
    <<: *node
    profiles: [hall]
    command: [--node-id=second, --advertise=second, "--seeds=minitrue:9000,third:9000"]
    ports: ["8081:8080", "1884:1883"]
    volumes: ["second:/data"]

  third:
    <<: *node
    profiles: [hall]
    command: [--node-id=third, --advertise=third, "--seeds=minitrue:9000,second:9000"]
    ports: ["8082:8080", "1885:1883"]
    volumes: ["third:/data"]

volumes:
  minitrue:
  second:
  third:
