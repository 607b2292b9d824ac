# Gateways. Each keeps a full replica and can serve any request. They are a StatefulSet because
# replicas repair the stream after a power failure, so they must outlive their pods.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: gateway
  namespace: gavel
  labels: {app: gavel, role: gateway}
spec:
  serviceName: gateway-peers
  replicas: 2
  podManagementPolicy: Parallel
  # Proxies must know a new gateway before an update stops the next one.
  minReadySeconds: 10
  selector:
    matchLabels: {app: gavel, role: gateway}
  template:
    metadata:
      labels: {app: gavel, role: gateway}
    spec:
      # Otherwise Kubernetes sets GAVEL_..._SERVICE_HOST, and gavel rejects unknown GAVEL_*
      # variables.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # As process 1, gavel would lose a SIGTERM that arrives right after its start.
      shareProcessNamespace: true
      # Time for the notice, to close sessions with their resume position, and to flush the replica.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: gavel, role: gateway}
      containers:
        - name: gateway
          image: gavel:0.6.0
          args: [gateway]
          env:
            # A variable, so that `gavel admin` in the pod reads the file too.
            - {name: GAVEL_CONFIG, value: /etc/gavel/gavel.toml}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GAVEL_CLUSTER_NAME, value: $(POD_NAME)}
            - {name: GAVEL_CLUSTER_LISTEN, value: "0.0.0.0:8090"}
            - {name: GAVEL_CLUSTER_ADVERTISE, value: "https://$(POD_NAME).gateway-peers:8090"}
            - {name: GAVEL_CLUSTER_SECRET_FILE, value: /run/secrets/gavel/cluster-secret}
            # A gateway listens only once the first account exists (see README.md).
            - {name: GAVEL_HTTP_LISTEN, value: "0.0.0.0:8080"}
            - {name: GAVEL_HTTP_PUBLIC_URL, valueFrom: {configMapKeyRef: {name: gavel-site, key: public-url}}}
            - {name: GAVEL_HTTP_TRUSTED_PROXIES, valueFrom: {configMapKeyRef: {name: gavel-site, key: trusted-proxies}}}
            - {name: GAVEL_HTTP_PROXY_HEADER, value: x-forwarded-for}
            - {name: GAVEL_APPS_LISTEN, value: "0.0.0.0:8082"}
            - {name: GAVEL_APPS_URL, valueFrom: {configMapKeyRef: {name: gavel-site, key: apps-url}}}
            # Proxies learn of a stopping pod with a delay, and send it requests until then.
            - {name: GAVEL_SHUTDOWN_NOTICE, value: 10s}
            - {name: GAVEL_AMQP_PASSWORD_FILE, value: /run/secrets/gavel/amqp-password}
            - {name: GAVEL_AMQP_CA_FILE, value: /run/secrets/gavel/ca.pem}
            - {name: GAVEL_AMQP_URLS, valueFrom: {configMapKeyRef: {name: gavel-broker, key: gateway-urls}}}
          ports:
            - {name: http, containerPort: 8080}
            - {name: apps, containerPort: 8082}
            - {name: peers, containerPort: 8090}
          # On its first start, a gateway reads the stream or a peer's snapshot.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            periodSeconds: 5
            failureThreshold: 120
          # A gateway stays ready while the broker is down, because reads still work. The probe
          # waits for a slow broker, so a short timeout would remove all gateways together.
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            timeoutSeconds: 5
            periodSeconds: 2
            failureThreshold: 2
          # A gateway serves reads without the broker, so this checks only the process itself.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
            periodSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/gavel}
            - {name: secrets, mountPath: /run/secrets/gavel, readOnly: true}
            - {name: temporary, mountPath: /tmp}
            - {name: config, mountPath: /etc/gavel, readOnly: true}
            # The default of paths.problems. Without this empty directory, a gateway would serve the
            # built-in problems and the demo contest.
            - {name: no-problems, mountPath: /testdata/problems, readOnly: true}
      volumes:
        - name: config
          configMap: {name: gavel-site, items: [{key: gavel.toml, path: gavel.toml}]}
        - name: no-problems
          emptyDir: {}
        - name: temporary
          emptyDir: {}
        - name: secrets
          projected:
            sources:
              - secret: {name: gavel-gateway, items: [{key: amqp-password, path: amqp-password}]}
              - secret: {name: gavel-cluster, items: [{key: secret, path: cluster-secret}]}
              - configMap: {name: gavel-broker, items: [{key: ca.pem, path: ca.pem}]}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: gateway
  namespace: gavel
spec:
  selector: {app: gavel, role: gateway}
  ports:
    - {name: http, port: 80, targetPort: http}
    - {name: apps, port: 8082, targetPort: apps}
---
# Serves packages to judgehosts and snapshots to gateways. Gateways that are not ready are included,
# because they still have packages and are addressed by name.
apiVersion: v1
kind: Service
metadata:
  name: gateway-peers
  namespace: gavel
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: gavel, role: gateway}
  ports:
    - {name: peers, port: 8090, targetPort: peers}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gateway
  namespace: gavel
spec:
  maxUnavailable: 1
  # A drained member is not ready, and must not block the maintenance of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: gavel, role: gateway}
