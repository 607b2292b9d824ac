# The public names of this installation and the Ingress that serves them. Replace the examples.
apiVersion: v1
kind: ConfigMap
metadata:
  name: gavel-site
  namespace: gavel
data:
  public-url: https://judge.example.org
  apps-url: https://*.apps.example.org
  # The network of the ingress controller's pods. It must not include clients.
  trusted-proxies: 10.244.0.0/16
  gavel.toml: |
    # Further settings of the gateways, such as [[access.issuers]] and webhooks.allow.
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: gavel
  namespace: gavel
spec:
  # Any controller works that meets the requirements in docs/operate/production.md.
  ingressClassName: traefik
  tls:
    - {secretName: gavel-tls, hosts: [judge.example.org, "*.apps.example.org"]}
  rules:
    - host: judge.example.org
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: gateway, port: {name: http}}}}
    - host: "*.apps.example.org"
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: gateway, port: {name: apps}}}}
