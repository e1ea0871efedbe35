# A primary and a replica. `deploy/up` builds the image and starts this.
#
# The ports are those of `tidegate dev`, on this machine's loopback only:
#   n1  clients 8080, health and metrics 7071
#   n2  clients 8081, health and metrics 7072
#
# There is no TLS and no authentication (compose.secured.yaml adds them). TIDEGATE_INSECURE_LISTEN allows the
# nodes to listen outside loopback, and any container on their network can read and write. Applications join the
# network `tidegate_default` and use http://n1:8080.

x-node: &node
  image: tidegate:latest
  restart: unless-stopped
  # The node writes only to its data directory and to /tmp, where large sorts and joins spill. Both are volumes:
  # files in a tmpfs would count against the memory limit.
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # The node sizes its caches and threads from these limits.
  mem_limit: 1g
  cpus: 1
  # A graceful shutdown takes at most 20 s.
  stop_grace_period: 30s
  # Queries /readyz: a healthy replica is proven equal to the primary.
  healthcheck:
    test: ["CMD", "tidegate", "health"]
    interval: 1s
    timeout: 3s
    retries: 5
    start_period: 60s

x-environment: &environment
  TIDEGATE_CLIENT_ADDR: 0.0.0.0:8080
  TIDEGATE_PEER_ADDR: 0.0.0.0:9070
  TIDEGATE_HEALTH_ADDR: 0.0.0.0:7071
  TIDEGATE_INSECURE_LISTEN: "true"

services:
  # The nodes do not depend on each other: after a promotion n1 waits for n2, and they must start
  # in any order.
  n1:
    <<: *node
    container_name: tidegate-n1
    hostname: n1
    environment:
      <<: *environment
      TIDEGATE_ROLE: primary
      TIDEGATE_PEER: n2=http://n2:9070
    ports: ["127.0.0.1:8080:8080", "127.0.0.1:7071:7071"]
    volumes: ["n1:/var/lib/tidegate", "/tmp"]

  n2:
    <<: *node
    container_name: tidegate-n2
    hostname: n2
    environment:
      <<: *environment
      TIDEGATE_ROLE: replica
      TIDEGATE_PEER: n1=http://n1:9070
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:7072:7071"]
    volumes: ["n2:/var/lib/tidegate", "/tmp"]

  # Runs once when both are healthy, and shows them; `up` waits for it. An application depends on the
  # nodes in the same way.
  status:
    image: tidegate:latest
    command: status --url http://n1:7071
    depends_on:
      n1: {condition: service_healthy}
      n2: {condition: service_healthy}

volumes:
  n1:
  n2:
