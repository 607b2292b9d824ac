# A Prometheus configuration for one Gavel server. See docs/operate/monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 30s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: gavel
    authorization:
      credentials_file: gavel.key
    static_configs:
      - targets: ["127.0.0.1:8080"]
