# A Pawl cluster, rendered from the Helm chart (0f231018). Pawl's docs/kubernetes.md explains it.
# Set your image in all three places. If you applied a wrong one, run `kubectl delete job pawl-setup` before you apply this again.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pawl
  labels: {"app":"pawl"}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: pawl }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pawl-member
  labels: {"app":"pawl"}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pawl-setup
  labels: {"app":"pawl"}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pawl-member
  labels: {"app":"pawl"}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [pawl], verbs: [get] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [pawl-volumes], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pawl-setup
  labels: {"app":"pawl"}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [pawl, pawl-worker-token, pawl-metrics-token]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pawl-member
  labels: {"app":"pawl"}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: pawl-member }
subjects:
  - { kind: ServiceAccount, name: pawl-member }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pawl-setup
  labels: {"app":"pawl"}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: pawl-setup }
subjects:
  - { kind: ServiceAccount, name: pawl-setup }
---
apiVersion: v1
kind: Service
metadata:
  name: pawl
  labels: {"app":"pawl"}
spec:
  clusterIP: None
  # The pods must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: { app: pawl }
  ports:
    - { name: api, port: 7500 }
    - { name: peer, port: 7600 }
---
apiVersion: v1
kind: Service
metadata:
  name: pawl-api
  labels: {"app":"pawl"}
spec:
  type: "ClusterIP"
  selector: { app: pawl }
  ports:
    - { name: https, port: 7500 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pawl
  labels: {"app":"pawl"}
spec:
  serviceName: pawl
  replicas: 3
  # Start all pods at once: a single pod has no majority, so it never becomes ready. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: pawl }
  template:
    metadata:
      labels:
        app: pawl
      annotations:
        kubectl.kubernetes.io/default-container: pawl
    spec:
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app: pawl
              topologyKey: topology.kubernetes.io/zone
            weight: 100
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app: pawl
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      serviceAccountName: pawl-member
      automountServiceAccountToken: true
      # This covers PAWL_NODE_GRACE_SECONDS, leaving the cluster after a scale-down, and the shutdown.
      terminationGracePeriodSeconds: 200
      initContainers:
        # This issues the member's certificate. If the volume is empty, it also makes the member a learner.
        - name: prepare
          args: ["kubernetes","prepare","pawl","/tmp/members.toml","cluster.local"]
          image: registry.example.com/pawl:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          env:
          - { name: PAWL_API_LISTEN, value: "0.0.0.0:7500" }
          - { name: PAWL_AUTH_ADMIN_TOKEN_FILE, value: "/etc/pawl/admin.token" }
          - { name: PAWL_CA_FILE, value: "/var/lib/pawl/tls/ca.pem" }
          - { name: PAWL_CLUSTER_NAME, value: "production" }
          - { name: PAWL_NODE_DATA_DIR, value: "/var/lib/pawl" }
          - { name: PAWL_NODE_GRACE_SECONDS, value: "90" }
          - { name: PAWL_NODE_ID, valueFrom: {"fieldRef":{"fieldPath":"metadata.name"}} }
          - { name: PAWL_PEER_LISTEN, value: "0.0.0.0:7600" }
          - { name: PAWL_SERVER, value: "https://127.0.0.1:7500" }
          - { name: PAWL_TOKEN_FILE, value: "/etc/pawl/admin.token" }
          # `pawl recover` and `pawl restore` run here, and record this address for the other members to dial.
          - name: NAMESPACE
            valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
          - name: PAWL_CLUSTER_MEMBERS
            value: $(PAWL_NODE_ID)=$(PAWL_NODE_ID).pawl.$(NAMESPACE).svc:7600/$(PAWL_NODE_ID).pawl.$(NAMESPACE).svc:7500
          volumeMounts:
          - { name: data, mountPath: /var/lib/pawl }
          - { name: tmp, mountPath: /tmp }
          - { name: secret, mountPath: /etc/pawl, readOnly: true }
      containers:
        - name: pawl
          args: [start, --config, /tmp/members.toml]
          image: registry.example.com/pawl:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          env:
          - { name: PAWL_API_LISTEN, value: "0.0.0.0:7500" }
          - { name: PAWL_AUTH_ADMIN_TOKEN_FILE, value: "/etc/pawl/admin.token" }
          - { name: PAWL_CA_FILE, value: "/var/lib/pawl/tls/ca.pem" }
          - { name: PAWL_CLUSTER_NAME, value: "production" }
          - { name: PAWL_NODE_DATA_DIR, value: "/var/lib/pawl" }
          - { name: PAWL_NODE_GRACE_SECONDS, value: "90" }
          - { name: PAWL_NODE_ID, valueFrom: {"fieldRef":{"fieldPath":"metadata.name"}} }
          - { name: PAWL_PEER_LISTEN, value: "0.0.0.0:7600" }
          - { name: PAWL_SERVER, value: "https://127.0.0.1:7500" }
          - { name: PAWL_TOKEN_FILE, value: "/etc/pawl/admin.token" }
          volumeMounts:
          - { name: data, mountPath: /var/lib/pawl }
          - { name: tmp, mountPath: /tmp }
          - { name: token, mountPath: /etc/pawl, readOnly: true }
          ports:
            - { name: api, containerPort: 7500 }
            - { name: peer, containerPort: 7600 }
          lifecycle:
            # This removes the member from the cluster only if the StatefulSet was scaled down.
            preStop:
              exec: { command: [pawl, kubernetes, leave, pawl] }
          startupProbe:
            httpGet: { path: /livez, port: api, scheme: HTTPS }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          # A node without a majority still counts as live, because restarting it wouldn't help.
          livenessProbe:
            httpGet: { path: /livez, port: api, scheme: HTTPS }
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: api, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 5
      volumes:
        - { name: tmp, emptyDir: {} }
        - name: secret
          secret:
            secretName: pawl
            defaultMode: 288 # 0440
        # The running node doesn't get the CA's key.
        - name: token
          secret:
            secretName: pawl
            defaultMode: 288 # 0440
            items:
              - { key: admin.token, path: admin.token }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
---
# This creates the CA and the tokens, unless they exist.
apiVersion: batch/v1
kind: Job
metadata:
  name: pawl-setup
  labels: {"app":"pawl"}
spec:
  ttlSecondsAfterFinished: 0
  template:
    metadata:
      labels:
        app: pawl-setup
    spec:
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: pawl-setup
      automountServiceAccountToken: true
      restartPolicy: OnFailure
      containers:
        - name: setup
          args: ["kubernetes","setup","pawl","production","https://pawl-0.pawl:7500,https://pawl-1.pawl:7500,https://pawl-2.pawl:7500"]
          image: registry.example.com/pawl:1
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 128Mi
