# How many judgehosts each pool has: KEDA asks the broker's management for jobs that wait or run, and Prometheus how long they wait.
# Several triggers: the largest answer counts.
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: gavel-rabbitmq-http
  namespace: gavel
spec:
  secretTargetRef:
    # http://gavel-monitor:PASSWORD@HOST:15672/%2F
    - {parameter: host, name: gavel-rabbitmq, key: http-url}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: judgehost-container
  namespace: gavel
spec:
  scaleTargetRef:
    name: judgehost-container
  minReplicaCount: 1
  maxReplicaCount: 40
  pollingInterval: 5
  cooldownPeriod: 300
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleUp:
          stabilizationWindowSeconds: 0
          policies: [{type: Percent, value: 100, periodSeconds: 15}]
        scaleDown:
          stabilizationWindowSeconds: 300
          policies: [{type: Pods, value: 1, periodSeconds: 60}]
  triggers:
    - type: rabbitmq
      metadata:
        # Not amqp: that counts waiting jobs only, and takes pods away whose jobs are all running.
        protocol: http
        mode: QueueLength
        queueName: '^gavel\.v1\.job\.container\.(run\.)?(high|normal|low)$'
        useRegex: "true"
        operation: sum
        excludeUnacknowledged: "false"
        # For each pod: its two slots, half as much again.
        value: "3"
        activationValue: "0"
      authenticationRef: {name: gavel-rabbitmq-http}
    # Submissions that wait long, however few they are.
    - type: prometheus
      metricType: Value
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        # Without submissions the quantile is NaN, which KEDA before 2.20 takes for very many.
        query: histogram_quantile(0.95, sum(rate(gavel_wait_seconds_bucket{pool="container"}[2m])) by (le)) > 0 or vector(0)
        threshold: "10"
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: judgehost-microvm
  namespace: gavel
spec:
  scaleTargetRef:
    name: judgehost-microvm
  minReplicaCount: 1
  maxReplicaCount: 40
  pollingInterval: 5
  cooldownPeriod: 300
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleUp:
          stabilizationWindowSeconds: 0
          policies: [{type: Percent, value: 100, periodSeconds: 15}]
        scaleDown:
          stabilizationWindowSeconds: 300
          policies: [{type: Pods, value: 1, periodSeconds: 60}]
  triggers:
    - type: rabbitmq
      metadata:
        # Not amqp: that counts waiting jobs only, and takes pods away whose jobs are all running.
        protocol: http
        mode: QueueLength
        queueName: '^gavel\.v1\.job\.microvm\.(run\.)?(high|normal|low)$'
        useRegex: "true"
        operation: sum
        excludeUnacknowledged: "false"
        # For each pod: its two slots, half as much again.
        value: "3"
        activationValue: "0"
      authenticationRef: {name: gavel-rabbitmq-http}
    # Submissions that wait long, however few they are.
    - type: prometheus
      metricType: Value
      metadata:
        serverAddress: http://prometheus.monitoring:9090
        # Without submissions the quantile is NaN, which KEDA before 2.20 takes for very many.
        query: histogram_quantile(0.95, sum(rate(gavel_wait_seconds_bucket{pool="microvm"}[2m])) by (le)) > 0 or vector(0)
        threshold: "10"
