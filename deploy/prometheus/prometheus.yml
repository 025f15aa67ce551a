# A Prometheus configuration that monitors one Cais cluster. Copy the parts that you need into
# /etc/prometheus/prometheus.yml.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - /usr/share/cais/prometheus/cais.rules.yml

scrape_configs:
  # One job for each cluster. The rules expect its name to begin with "cais".
  - job_name: cais
    static_configs:
      # Every manager by its own address, never through a load balancer.
      - targets: ["10.0.0.1:4510", "10.0.0.2:4510", "10.0.0.3:4510"]
    # On a manager's own machine, or with the setting metrics-clients, these three are optional.
    # The key is from `cais keys create prometheus --read-only`.
    scheme: https
    tls_config: {ca_file: cais-ca.pem}
    basic_auth: {username: YOUR_ACCESS_KEY_ID, password_file: cais.secret}
