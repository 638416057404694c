# Three members and a worker: docker compose up. See docs/docker.md.
name: pawl

# Settings for all members.
x-settings: &settings
  PAWL_CLUSTER_MEMBERS: pawl-1=pawl-1:7600/pawl-1:7500,pawl-2=pawl-2:7600/pawl-2:7501,pawl-3=pawl-3:7600/pawl-3:7502
  PAWL_PEER_LISTEN: 0.0.0.0:7600
  PAWL_ALERTS_DASHBOARD_URL: https://127.0.0.1:7500

x-servers: &servers https://pawl-1:7500,https://pawl-2:7501,https://pawl-3:7502

x-container: &container
  image: pawl
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-health: &health
  test: [CMD, pawl, health]
  interval: 10s
  start_period: 5m

x-member: &member
  <<: *container
  restart: unless-stopped
  stop_grace_period: 45s
  healthcheck: *health
  depends_on:
    certificates: { condition: service_completed_successfully }

services:
  pawl-1:
    <<: *member
    environment: { <<: *settings, PAWL_NODE_ID: pawl-1, PAWL_API_LISTEN: "0.0.0.0:7500" }
    ports: ["127.0.0.1:7500:7500"]
    volumes: ["pawl-1:/var/lib/pawl"]
  pawl-2:
    <<: *member
    environment: { <<: *settings, PAWL_NODE_ID: pawl-2, PAWL_API_LISTEN: "0.0.0.0:7501" }
    ports: ["127.0.0.1:7501:7501"]
    volumes: ["pawl-2:/var/lib/pawl"]
  pawl-3:
    <<: *member
    environment: { <<: *settings, PAWL_NODE_ID: pawl-3, PAWL_API_LISTEN: "0.0.0.0:7502" }
    ports: ["127.0.0.1:7502:7502"]
    volumes: ["pawl-3:/var/lib/pawl"]

  worker:
    <<: *container
    command: worker --token-file /var/lib/pawl/worker.token --ca-file /var/lib/pawl/ca.pem
    environment: { PAWL_SERVER: *servers }
    restart: unless-stopped
    stop_grace_period: 45s
    healthcheck: { <<: *health, test: [CMD, pawl, health, --worker] }
    tmpfs: ["/tmp:exec,mode=1777"]
    volumes: ["worker:/var/lib/pawl"]
    depends_on:
      token: { condition: service_completed_successfully }

  # Creates or renews the certificates, and exits. No other container has the CA's key.
  certificates:
    <<: *container
    build: .
    command: cluster prepare --ca /var/lib/pawl --out /mnt --clients /mnt/worker
    environment: *settings
    network_mode: none
    healthcheck: { disable: true }
    volumes: ["ca:/var/lib/pawl", "pawl-1:/mnt/pawl-1", "pawl-2:/mnt/pawl-2", "pawl-3:/mnt/pawl-3", "worker:/mnt/worker"]

  # Gives the worker a token that can only run jobs, and exits.
  token:
    <<: *container
    command: token add worker --grant worker:run@* --expires 3650d --out /mnt/worker/worker.token --ensure
    environment: { PAWL_SERVER: *servers, PAWL_CA_FILE: /mnt/worker/ca.pem }
    healthcheck: { disable: true }
    volumes: ["pawl-1:/var/lib/pawl:ro", "worker:/mnt/worker"]
    depends_on: [pawl-1, pawl-2, pawl-3]

volumes: { ca: {}, pawl-1: {}, pawl-2: {}, pawl-3: {}, worker: {} }
