# An example configuration of Prometheus for one cluster. Give each cluster a job of its own.
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files:
  - holdfast.rules.yml
scrape_configs:
  - job_name: holdfast
    # For members without --certs, delete `scheme` and `tls_config`.
    scheme: https
    tls_config:
      # A copy of the cluster's ca.crt, beside this file. The HTTP port needs no client certificate.
      ca_file: ca.crt
      # Every certificate of `holdfast cert member` has this name. Delete the line if yours name their hosts instead.
      server_name: localhost
    static_configs:
      # The --listen-http of each member. Its default, 127.0.0.1:7402, is out of reach for other machines.
      - targets: ["HOST1:7402", "HOST2:7402", "HOST3:7402"]
