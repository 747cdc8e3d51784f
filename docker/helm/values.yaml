# Nodes. After `helm upgrade` with another number, the data moves by itself.
replicas: 3
# Tools that use `helm template`, such as Argo CD, cannot see the running nodes. When you lower
# replicas with such a tool, put the old number here.
previousReplicas: 0

image:
  repository: minitrue/minitrue
  tag: "" # default: that of the chart
imagePullSecrets: []

# A Secret with the keys password and cluster-key. Without it, the chart makes one. Tools that use
# `helm template` need it, or each run would make another key.
existingSecret: ""

# The file of --config: see docs/configuration.md.
config: {}

storage:
  size: 10Gi
  class: "" # default: that of the cluster

# A node uses half of its limit. The rest holds the cache of the file system.
resources:
  requests: {cpu: 100m, memory: 1Gi}
  limits: {memory: 1Gi}

nodeSelector: {}
tolerations: []

service:
  type: ClusterIP # LoadBalancer lets devices in from outside

# Only nodes reach the ports for gossip and peers.
networkPolicy:
  enabled: true
  clients: [] # who reaches HTTP and MQTT, as under `from` in a NetworkPolicy; default: everybody

serviceMonitor:
  enabled: false # it needs the Prometheus operator
  labels: {}
