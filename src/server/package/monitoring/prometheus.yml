# Prometheus configuration for scraping Stave. Create the token with 'stave token create prometheus --right read'.
scrape_configs:
  - job_name: stave
    scheme: https
    authorization:
      credentials_file: stave-token
    static_configs:
      - targets: ["stave.example.com:7379"]
    # In Kubernetes instead, with the name in the certificate as server_name of tls_config:
    # dns_sd_configs:
    #   - {names: [stave-nodes], type: A, port: 7379}

rule_files:
  - alarms.yml
