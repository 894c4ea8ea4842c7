# For static mode, or a cluster without containers: prometheus --config.file=balancers.yml
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files:
  - rules/*.yml

scrape_configs:
  - job_name: fairlead
    file_sd_configs:
      - files: [static/*.yml]
    # With thousands of servers:
    # params: {histograms: ["false"]}
