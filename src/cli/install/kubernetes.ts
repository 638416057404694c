// The Kubernetes manifest for a three-node cluster. docs/install/kubernetes.yaml is a copy.

import { places, type ServiceFile } from "./service.ts";

const ids = ["pawl-0", "pawl-1", "pawl-2"];
const members = ids.map((id) => `${id}=${id}.pawl:7600/${id}.pawl:7500`).join(",");

export function kubernetesForm(): ServiceFile {
  return {
    file: "pawl.yaml",
    mode: 0o644,
    text: manifest,
    next: [
      "create the Secret as shown at the top of pawl.yaml, and set your image's name in that file",
      "kubectl apply -f pawl.yaml && kubectl rollout status statefulset/pawl",
      "kubectl exec pawl-0 -- pawl cluster status",
    ],
  };
}

const certificates = ids
  .map(
    (id) => `            - { key: ${id}.pem, path: ${id}/node.pem }
            - { key: ${id}-key.pem, path: ${id}/node-key.pem }
            - { key: ca.pem, path: ${id}/ca.pem }
`,
  )
  .join("");

const manifest = `# A three-node Pawl cluster. First build an image (\`pawl install --for docker\`) and set its name below.
# Then create the Secret with these commands. Keep certs/: you need its CA to sign future certificates.
#
#   export PAWL_CLUSTER_NAME=production
#   export PAWL_CLUSTER_MEMBERS=${members}
#   pawl cluster certs --out certs
#   (umask 077; openssl rand -hex 32 > admin.token)
#   kubectl create secret generic pawl --from-file=admin.token --from-file=ca.pem=certs/pawl-0/ca.pem $(for id in ${ids.join(" ")}; do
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
  replicas: ${ids.length}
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
            - { name: PAWL_CLUSTER_MEMBERS, value: "${members}" }
            - { name: PAWL_API_LISTEN, value: "0.0.0.0:7500" }
            - { name: PAWL_PEER_LISTEN, value: "0.0.0.0:7600" }
            - { name: PAWL_NODE_DATA_DIR, value: ${places.data} }
            - { name: PAWL_AUTH_ADMIN_TOKEN_FILE, value: /etc/pawl/admin.token }
            # For \`kubectl exec pawl-0 -- pawl job ls\`.
            - { name: PAWL_SERVER, value: "https://127.0.0.1:7500" }
            - { name: PAWL_TOKEN_FILE, value: /etc/pawl/admin.token }
            - { name: PAWL_CA_FILE, value: ${places.data}/tls/ca.pem }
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
            - { name: data, mountPath: ${places.data} }
            - { name: token, mountPath: /etc/pawl, readOnly: true }
            # Each node has its own certificate. To load new ones, restart the pods: kubectl rollout restart statefulset/pawl
            - { name: certificates, mountPath: ${places.data}/tls, subPathExpr: $(PAWL_NODE_ID), readOnly: true }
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
${certificates.replaceAll(/^ {12}/gm, "              ")}  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
`;
