# A three-node Pawl cluster. First build an image (`pawl install --for docker`) and set its name below.
# Then create the Secret with these commands. Keep certs/: you need its CA to sign future certificates.
#
#   export PAWL_CLUSTER_NAME=production
#   export PAWL_CLUSTER_MEMBERS=pawl-0=pawl-0.pawl:7600/pawl-0.pawl:7500,pawl-1=pawl-1.pawl:7600/pawl-1.pawl:7500,pawl-2=pawl-2.pawl:7600/pawl-2.pawl:7500
#   pawl cluster certs --out certs
#   (umask 077; openssl rand -hex 32 > admin.token)
#   kubectl create secret generic pawl --from-file=admin.token --from-file=ca.pem=certs/pawl-0/ca.pem $(for id in pawl-0 pawl-1 pawl-2; do
#     echo "--from-file=$id.pem=certs/$id/node.pem --from-file=$id-key.pem=certs/$id/node-key.pem"; done)
#
# Clients in the same namespace connect to https://pawl-0.pawl:7500,https://pawl-1.pawl:7500 with this token and ca.pem.
apiVersion: v1
kind: Service
metadata:
  name: pawl
  labels: { app: pawl }
spec:
  clusterIP: None
  # The pods must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: pawl }
  ports:
    - { name: api, port: 7500 }
    - { name: peer, port: 7600 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pawl
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: pawl }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pawl
  labels: { app: pawl }
spec:
  serviceName: pawl
  replicas: 3
  # Start all pods at once: a single pod has no majority, so it never becomes ready. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: pawl }
  template:
    metadata:
      labels: { app: pawl }
    spec:
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: pawl }
      containers:
        - name: pawl
          image: registry.example.com/pawl:1
          args: [start]
          env:
            - name: PAWL_NODE_ID
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: PAWL_CLUSTER_NAME, value: production }
            - { name: PAWL_CLUSTER_MEMBERS, value: "pawl-0=pawl-0.pawl:7600/pawl-0.pawl:7500,pawl-1=pawl-1.pawl:7600/pawl-1.pawl:7500,pawl-2=pawl-2.pawl:7600/pawl-2.pawl:7500" }
            - { name: PAWL_API_LISTEN, value: "0.0.0.0:7500" }
            - { name: PAWL_PEER_LISTEN, value: "0.0.0.0:7600" }
            - { name: PAWL_NODE_DATA_DIR, value: /var/lib/pawl }
            - { name: PAWL_AUTH_ADMIN_TOKEN_FILE, value: /etc/pawl/admin.token }
            # For `kubectl exec pawl-0 -- pawl job ls`.
            - { name: PAWL_SERVER, value: "https://127.0.0.1:7500" }
            - { name: PAWL_TOKEN_FILE, value: /etc/pawl/admin.token }
            - { name: PAWL_CA_FILE, value: /var/lib/pawl/tls/ca.pem }
          ports:
            - { name: api, containerPort: 7500 }
            - { name: peer, containerPort: 7600 }
          startupProbe:
            httpGet: { path: /livez, port: api, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 60
          # A node without a majority still counts as live, because restarting it wouldn't help.
          livenessProbe:
            httpGet: { path: /livez, port: api, scheme: HTTPS }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: api, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 2
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/pawl }
            - { name: token, mountPath: /etc/pawl, readOnly: true }
            # Each node has its own certificate. To load new ones, restart the pods: kubectl rollout restart statefulset/pawl
            - { name: certificates, mountPath: /var/lib/pawl/tls, subPathExpr: $(PAWL_NODE_ID), readOnly: true }
      volumes:
        - name: token
          secret:
            secretName: pawl
            defaultMode: 288 # 0440
            items:
              - { key: admin.token, path: admin.token }
        - name: certificates
          secret:
            secretName: pawl
            defaultMode: 288 # 0440
            items:
              - { key: pawl-0.pem, path: pawl-0/node.pem }
              - { key: pawl-0-key.pem, path: pawl-0/node-key.pem }
              - { key: ca.pem, path: pawl-0/ca.pem }
              - { key: pawl-1.pem, path: pawl-1/node.pem }
              - { key: pawl-1-key.pem, path: pawl-1/node-key.pem }
              - { key: ca.pem, path: pawl-1/ca.pem }
              - { key: pawl-2.pem, path: pawl-2/node.pem }
              - { key: pawl-2-key.pem, path: pawl-2/node-key.pem }
              - { key: ca.pem, path: pawl-2/ca.pem }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
