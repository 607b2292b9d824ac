# Denies all traffic except what the policies below allow. Kubelet probes are exempt from network
# policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: nothing, namespace: gavel}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: everybody, namespace: gavel}
spec:
  podSelector:
    matchLabels: {app: gavel}
  policyTypes: [Ingress, Egress]
  ingress:
    # Metrics. Gateways serve them on the API port, so run only Prometheus in that namespace.
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]
      ports: [{protocol: TCP, port: 8080}, {protocol: TCP, port: 8091}]
  egress:
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]
      ports: [{protocol: UDP, port: 53}, {protocol: TCP, port: 53}]
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: rabbitmq}}}]
      ports: [{protocol: TCP, port: 5671}]
    - to: [{podSelector: {matchLabels: {app: gavel, role: gateway}}}]
      ports: [{protocol: TCP, port: 8090}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: gateway, namespace: gavel}
spec:
  podSelector:
    matchLabels: {app: gavel, role: gateway}
  policyTypes: [Ingress, Egress]
  egress:
    # The RabbitMQ stream protocol, which new or lagging gateways use to catch up in chunks.
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: rabbitmq}}}]
      ports: [{protocol: TCP, port: 5551}]
  ingress:
    # The API has no access control in this setup: anyone who reaches this port can run programs and
    # read everything. Only the ingress controller's namespace is allowed, and its Ingress must
    # authenticate requests. Replace the name with that of your controller's namespace.
    - from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]
      ports: [{protocol: TCP, port: 8080}]
    - from: [{podSelector: {matchLabels: {app: gavel}}}]
      ports: [{protocol: TCP, port: 8090}]
