# Two shards of three nodes. docs/shards.md has the commands that start and join them.
#
# Clients reach s1 on 8080 to 8082 and s2 on 8083 to 8085, on this machine's loopback only. There is no TLS and no
# authentication. compose.yaml explains the settings.

x-node: &node
  image: tidegate:latest
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 1g
  cpus: 1
  stop_grace_period: 30s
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
  TIDEGATE_MODE: managed

x-s1: &s1
  <<: *environment
  TIDEGATE_PEER: s1a=http://s1a:9070,s1b=http://s1b:9070,s1c=http://s1c:9070

x-s2: &s2
  <<: *environment
  TIDEGATE_PEER: s2a=http://s2a:9070,s2b=http://s2b:9070,s2c=http://s2c:9070

services:
  s1a:
    <<: *node
    container_name: tidegate-s1a
    hostname: s1a
    environment: *s1
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["s1a:/var/lib/tidegate", "/tmp"]

  s1b:
    <<: *node
    container_name: tidegate-s1b
    hostname: s1b
    environment: *s1
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["s1b:/var/lib/tidegate", "/tmp"]

  s1c:
    <<: *node
    container_name: tidegate-s1c
    hostname: s1c
    environment: *s1
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["s1c:/var/lib/tidegate", "/tmp"]

  s2a:
    <<: *node
    container_name: tidegate-s2a
    hostname: s2a
    environment: *s2
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["s2a:/var/lib/tidegate", "/tmp"]

  s2b:
    <<: *node
    container_name: tidegate-s2b
    hostname: s2b
    environment: *s2
    ports: ["127.0.0.1:8084:8080"]
    volumes: ["s2b:/var/lib/tidegate", "/tmp"]

  s2c:
    <<: *node
    container_name: tidegate-s2c
    hostname: s2c
    environment: *s2
    ports: ["127.0.0.1:8085:8080"]
    volumes: ["s2c:/var/lib/tidegate", "/tmp"]

  # Makes `up` wait until all are healthy.
  status:
    image: tidegate:latest
    command: status --url http://s1a:7071
    depends_on:
      s1a: {condition: service_healthy}
      s1b: {condition: service_healthy}
      s1c: {condition: service_healthy}
      s2a: {condition: service_healthy}
      s2b: {condition: service_healthy}
      s2c: {condition: service_healthy}

volumes:
  s1a:
  s1b:
  s1c:
  s2a:
  s2b:
  s2c:
