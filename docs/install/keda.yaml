# Scales a Deployment of workers with 32 slots per pod. See ../workers.md.
# The Secret pawl-demand holds a token with metrics:read@*, and the cluster's ca.pem.
# If your KEDA version ignores `ca` for bearer tokens, mount the file in the operator's /custom/ca.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: pawl-gpu
spec:
  scaleTargetRef:
    name: pawl-gpu
  minReplicaCount: 0
  triggers:
    - type: metrics-api
      metadata:
        url: "https://10.0.0.1:7500/api/v1/workers/demand?tags=gpu"
        valueLocation: "wanted"
        targetValue: "32"
        authMode: "bearer"
      authenticationRef:
        name: pawl-demand
---
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: pawl-demand
spec:
  secretTargetRef:
    - parameter: token
      name: pawl-demand
      key: token
    - parameter: ca
      name: pawl-demand
      key: ca.pem
