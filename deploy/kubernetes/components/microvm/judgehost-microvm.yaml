# Judgehosts of the pool `microvm`. deploy/images/microvm.Dockerfile builds their image.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: judgehost-microvm
  namespace: gavel
  labels: {app: gavel, role: judgehost, pool: microvm}
spec:
  # `kubectl scale` or KEDA sets the replica count. A value here would reset it on every apply.
  selector:
    matchLabels: {app: gavel, role: judgehost, pool: microvm}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 1}
  template:
    metadata:
      labels: {app: gavel, role: judgehost, pool: microvm}
    spec:
      # Otherwise Kubernetes sets GAVEL_..._SERVICE_HOST, and gavel rejects unknown GAVEL_*
      # variables.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # As process 1, gavel would lose a SIGTERM that arrives right after its start.
      shareProcessNamespace: true
      # On SIGTERM, running jobs finish and the others are requeued. This allows for the longest
      # judgement (120 s) plus 30 s.
      terminationGracePeriodSeconds: 150
      containers:
        - name: judgehost
          image: gavel-microvm:0.6.0
          args: [judgehost, --name, $(POD_NAME)]
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: GAVEL_CLUSTER_SECRET_FILE, value: /run/secrets/gavel/cluster-secret}
            - {name: GAVEL_CLUSTER_GATEWAYS, value: "https://gateway-0.gateway-peers:8090,https://gateway-1.gateway-peers:8090"}
            - {name: GAVEL_CLUSTER_HEALTH, value: "0.0.0.0:8091"}
            - {name: GAVEL_SHUTDOWN_DRAIN, value: 120s}
            - {name: GAVEL_AMQP_PASSWORD_FILE, value: /run/secrets/gavel/amqp-password}
            - {name: GAVEL_AMQP_CA_FILE, value: /run/secrets/gavel/ca.pem}
            - {name: GAVEL_AMQP_URLS, valueFrom: {configMapKeyRef: {name: gavel-broker, key: judgehost-urls}}}
            # Kubernetes scales the pods. The built-in autoscaler would conflict with that.
            - {name: GAVEL_POOLS_AUTOSCALE_MODE, value: external}
            - {name: GAVEL_POOLS_CONTAINER_BACKEND, value: "off"}
            - {name: GAVEL_POOLS_COMPILE_IN, value: "microvm"}
            - {name: GAVEL_POOLS_MICROVM_BACKEND, value: "microvm"}
            - {name: GAVEL_POOLS_MICROVM_KERNEL, value: "/usr/local/share/gavel/microvm/kernel"}
            - {name: GAVEL_POOLS_MICROVM_INITRAMFS, value: "/usr/local/share/gavel/microvm/initramfs"}
            - {name: GAVEL_POOLS_MICROVM_ROOT, value: "/usr/local/share/gavel/microvm/root"}
            - {name: GAVEL_POOLS_MICROVM_MANIFEST, value: "/usr/local/share/gavel/microvm/manifest.toml"}
            - {name: GAVEL_POOLS_MICROVM_ACCELERATION, value: "kvm"}
            - {name: GAVEL_POOLS_MICROVM_MAX_CONCURRENT, value: "2"}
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
          # Kubernetes gives writable cgroups and devices only to privileged containers. Judged
          # programs run inside the sandbox.
          securityContext: {privileged: true}
          volumeMounts:
            - {name: data, mountPath: /var/lib/gavel}
            - {name: secrets, mountPath: /run/secrets/gavel, readOnly: true}
            - {name: kvm, mountPath: /dev/kvm}
      volumes:
        # Downloaded packages, compiled programs and unpublished verdicts. Losing this volume is
        # safe, because a job is acknowledged only after its verdict is confirmed.
        - name: data
          emptyDir: {sizeLimit: 40Gi}
        - name: secrets
          projected:
            sources:
              - secret: {name: gavel-judgehost, items: [{key: amqp-password, path: amqp-password}]}
              - secret: {name: gavel-cluster, items: [{key: secret, path: cluster-secret}]}
              - configMap: {name: gavel-broker, items: [{key: ca.pem, path: ca.pem}]}
        - name: kvm
          hostPath: {path: /dev/kvm, type: CharDevice}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: judgehost-microvm
  namespace: gavel
spec:
  maxUnavailable: 1
  # A drained member is not ready, and must not block the maintenance of its node.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: gavel, role: judgehost, pool: microvm}
