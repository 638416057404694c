# Pawl's image, which you build yourself. It's required.
image: ""
imagePullSecrets: []

# 1, 3 or 5. You can change it later.
members: 3

# You can't change these two after the installation.
clusterName: production
storage:
  size: 20Gi
  className: ""

# The members' settings, like PAWL_HTTP_ALLOW_ADDRESSES: 10.0.0.0/8. Use envFrom for passwords.
env: {}
envFrom: []
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }
volumes: []
volumeMounts: []

# These apply to all of the chart's pods.
nodeSelector: {}
tolerations: []

# The Service for clients.
service:
  type: ClusterIP
  annotations: {}
# More names and addresses for the certificates, such as a load balancer's.
hosts: []
clusterDomain: cluster.local

# Workers that run jobs in their own container.
workers:
  enabled: false
  # Set this to null if an autoscaler decides.
  replicas: 2
  # An image with Pawl as its entrypoint, and your programs. By default, it's the members' image.
  image: ""
  # Flags of `pawl worker`, like [--shell, --tags=reports].
  args: []
  graceSeconds: 20
  env: {}
  envFrom: []
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  volumes: []
  volumeMounts: []

# Pod templates for container jobs: see docs/pod-templates.md.
templates: {}
# Workers that run container jobs as pods. They are deployed if there is a template.
podWorkers:
  replicas: 2
  args: []
  graceSeconds: 20
  env: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }

# These need the Prometheus Operator. Add the labels that your Prometheus selects.
monitoring:
  serviceMonitor: false
  rules: false
  labels: {}
