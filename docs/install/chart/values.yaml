# Pawl's image, which you build yourself. It's required.
image: ""

# 1, 3 or 5. You can change it later.
members: 3
# How long a stopping member waits for its runs, up to 3600.
graceSeconds: 90

# You can't change these three after the installation. To enlarge the volumes, see docs/kubernetes.md.
clusterName: production
# What the objects' names begin with, instead of the release's name.
fullnameOverride: ""
storage:
  size: 20Gi
  className: ""

# A Secret of yours with admin.token, ca.pem and ca-key.pem. By default, the chart creates one.
existingSecret: ""

# Set this if Argo CD renders the chart.
argoCD: false
# Leaves out user and group ids, which OpenShift assigns.
openShift: false
# Members listen on IPv6 as well as IPv4.
ipv6: false
# Labels for everything that the chart renders.
commonLabels: {}

# These apply only to the members. Each kind of worker has its own.
# Settings, like PAWL_HTTP_ALLOW_ADDRESSES: 10.0.0.0/8. For passwords, use NAME: { valueFrom: ... } or envFrom.
# PAWL_CLUSTER_MAX_STATE_VERSION lets you roll back an upgrade: see docs/upgrades.md.
env: {}
envFrom: []
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }
volumes: []
volumeMounts: []
# With restartPolicy: Always, these are sidecars.
initContainers: []
# This is added to the members' preference for different zones.
affinity: {}
# These replace their preference for different hosts. The chart fills in labelSelector.
topologySpreadConstraints: []

# The members' account. With create: false, the chart binds its Role to an existing one. podWorkers and setup take this too.
serviceAccount:
  create: true
  name: ""
  annotations: {}

# These apply to all of the chart's pods. To replace one for some pods, set it under workers, a worker group, podWorkers or setup.
imagePullSecrets: []
imagePullPolicy: ""
nodeSelector: {}
tolerations: []
priorityClassName: ""
runtimeClassName: ""
dnsConfig: {}
hostAliases: []
podLabels: {}
podAnnotations: {}
# The fields of these two replace the chart's, which run user 65532 without privileges on a read-only file system.
podSecurityContext: {}
securityContext: {}

# The Service for clients. It also takes ipFamilyPolicy, externalTrafficPolicy, loadBalancerClass and loadBalancerSourceRanges.
service:
  type: ClusterIP
  annotations: {}
# More names and addresses for the certificates, such as a load balancer's.
hosts: []
clusterDomain: cluster.local

# Members serve only HTTPS, so add the annotation that tells your controller so.
ingress:
  enabled: false
  host: ""
  className: ""
  annotations: {}
  tlsSecret: ""

# Closes the members to everything but the chart's own pods. `from` lists who else may use the API, such as applications and Prometheus.
networkPolicy:
  enabled: false
  from: []

# Workers that run jobs in their own container.
workers:
  enabled: false
  # Set this to null if an autoscaler decides.
  replicas: 2
  # An image with Pawl as its entrypoint, and your programs. By default, it's the members' image.
  image: ""
  # Flags of `pawl worker`, like [--shell, --tags=reports].
  args: []
  # An existing account. By default, workers get no Kubernetes token.
  serviceAccountName: ""
  graceSeconds: 20
  env: {}
  envFrom: []
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  volumes: []
  volumeMounts: []

# More workers, by name. A group takes the same values as `workers`, and inherits none of them. Without `replicas`, it starts one pod, and
# an autoscaler can take over.
workerGroups: {}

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

# The Jobs that set up and uninstall. They also take resources and affinity.
setup: {}

# These need the Prometheus Operator. Add the labels that your Prometheus selects.
monitoring:
  serviceMonitor: false
  rules: false
  labels: {}
