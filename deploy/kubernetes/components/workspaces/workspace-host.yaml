# A judgehost that runs only workspaces and apps. It is not autoscaled, because workspaces end with
# their host. It is a StatefulSet because it keeps their recordings.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: workspace-host
  namespace: gavel
  labels: {app: gavel, role: workspace-host}
spec:
  serviceName: workspace-host
  replicas: 1
  selector:
    matchLabels: {app: gavel, role: workspace-host}
  template:
    metadata:
      labels: {app: gavel, role: workspace-host}
    spec:
      # Otherwise Kubernetes sets GAVEL_..._SERVICE_HOST, and gavel rejects unknown GAVEL_*
      # variables.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # As process 1, gavel would lose a SIGTERM that arrives right after its start.
      shareProcessNamespace: true
      terminationGracePeriodSeconds: 30
      containers:
        - name: judgehost
          image: gavel:0.6.0
          args: [judgehost, --name, $(POD_NAME)]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GAVEL_CLUSTER_SECRET_FILE, value: /run/secrets/gavel/cluster-secret}
            - {name: GAVEL_CLUSTER_GATEWAYS, value: "https://gateway-0.gateway-peers:8090,https://gateway-1.gateway-peers:8090"}
            - {name: GAVEL_CLUSTER_HEALTH, value: "0.0.0.0:8091"}
            - {name: GAVEL_AMQP_PASSWORD_FILE, value: /run/secrets/gavel/amqp-password}
            - {name: GAVEL_AMQP_CA_FILE, value: /run/secrets/gavel/ca.pem}
            - {name: GAVEL_AMQP_URLS, valueFrom: {configMapKeyRef: {name: gavel-broker, key: judgehost-urls}}}
            - {name: GAVEL_POOLS_JUDGING, value: "false"}
            - {name: GAVEL_POOLS_CONTAINER_BACKEND, value: "native"}
            - {name: GAVEL_POOLS_CONTAINER_MAX_CONCURRENT, value: "1"}
            - {name: GAVEL_WORKSPACES_HOST, value: "true"}
            - {name: GAVEL_WORKSPACES_MEMORY, value: 4GiB}
          ports:
            - {name: health, containerPort: 8091}
          # Language self-tests run at startup.
          startupProbe:
            httpGet: {path: /healthz, port: health}
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 60
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            timeoutSeconds: 5
            periodSeconds: 5
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            timeoutSeconds: 5
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: "2", memory: 8Gi}
            limits: {cpu: "2", memory: 8Gi}
          # Kubernetes gives writable cgroups and devices only to privileged containers. Workspaces
          # run inside the sandbox.
          securityContext: {privileged: true}
          volumeMounts:
            - {name: data, mountPath: /var/lib/gavel}
            - {name: secrets, mountPath: /run/secrets/gavel, readOnly: true}
      volumes:
        - name: secrets
          projected:
            sources:
              - secret: {name: gavel-judgehost, items: [{key: amqp-password, path: amqp-password}]}
              - secret: {name: gavel-cluster, items: [{key: secret, path: cluster-secret}]}
              - configMap: {name: gavel-broker, items: [{key: ca.pem, path: ca.pem}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: workspace-host
  namespace: gavel
spec:
  maxUnavailable: 1
  # A drained member is not ready, and must not block the maintenance of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: gavel, role: workspace-host}
