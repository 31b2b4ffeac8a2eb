# Three members on one machine, or five with `--profile five`. docs/containers.md says how to start them.
name: holdfast

x-container: &container
  image: ${IMAGE:-localhost/holdfast:0.11.0}
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

# The members are listed in a file. A changed variable would restart all of them at once.
x-member: &member
  <<: *container
  restart: unless-stopped
  environment:
    HOLDFAST_CONFIG_FILE: /etc/holdfast/holdfast.conf

x-config: &config ./config:/etc/holdfast:ro
x-check: &check {interval: 10s, start_period: 1m}

services:
  n1:
    <<: *member
    command: [--name, n1]
    healthcheck: {<<: *check, test: [CMD, holdfast, --certs, /certs, health, n1]}
    volumes: [*config, ./certs/n1:/certs:ro, n1:/var/lib/holdfast]
    ports: [127.0.0.1:2381:2379]
  n2:
    <<: *member
    command: [--name, n2]
    healthcheck: {<<: *check, test: [CMD, holdfast, --certs, /certs, health, n2]}
    volumes: [*config, ./certs/n2:/certs:ro, n2:/var/lib/holdfast]
    ports: [127.0.0.1:2382:2379]
  n3:
    <<: *member
    command: [--name, n3]
    healthcheck: {<<: *check, test: [CMD, holdfast, --certs, /certs, health, n3]}
    volumes: [*config, ./certs/n3:/certs:ro, n3:/var/lib/holdfast]
    ports: [127.0.0.1:2383:2379]
  n4:
    <<: *member
    profiles: [five]
    command: [--name, n4]
    healthcheck: {<<: *check, test: [CMD, holdfast, --certs, /certs, health, n4]}
    volumes: [*config, ./certs/n4:/certs:ro, n4:/var/lib/holdfast]
    ports: [127.0.0.1:2384:2379]
  n5:
    <<: *member
    profiles: [five]
    command: [--name, n5]
    healthcheck: {<<: *check, test: [CMD, holdfast, --certs, /certs, health, n5]}
    volumes: [*config, ./certs/n5:/certs:ro, n5:/var/lib/holdfast]
    ports: [127.0.0.1:2385:2379]
  cli:
    <<: *container
    profiles: [cli]
    entrypoint: [holdfast]
    environment:
      HOLDFAST_ENDPOINTS: n1:7400,n2:7400,n3:7400
      HOLDFAST_CERTS: /certs
    volumes: [./certs/root:/certs:ro]

volumes: {n1: {}, n2: {}, n3: {}, n4: {}, n5: {}}
