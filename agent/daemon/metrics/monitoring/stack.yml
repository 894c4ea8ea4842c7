# Prometheus and Grafana on the mesh that they watch:
#
#   docker stack deploy -c stack.yml monitoring
#
# Every node's daemon needs --metrics-addr 0.0.0.0:9323, and every manager this folder at the same path. Ports 9090 and
# 3000 answer the cluster's own nodes alone (ssh -L 3000:localhost:3000 MANAGER), or whom ALLOW names: ALLOW=10.0.0.0/8.
version: "3.8"

services:
  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v2.55.1}
    user: "0:0" # the socket is root's, and whoever has it is root on the node
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - /run/fairlead/fairlead.sock:/var/run/docker.sock # the node's /var/run/docker.sock may be dockerd's
      - prometheus:/prometheus
    networks: [metrics]
    ports: ["9090:9090"]
    deploy:
      labels:
        fairlead.allow: ${ALLOW:-127.0.0.1}
        prometheus.port: "9090"
      placement: &managers
        constraints: [node.role == manager]

  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:11.3.0}
    volumes:
      - ./grafana:/etc/grafana/provisioning:ro
      - grafana:/var/lib/grafana
    networks: [metrics]
    ports: ["3000:3000"]
    deploy:
      labels:
        fairlead.allow: ${ALLOW:-127.0.0.1}
        prometheus.port: "3000"
      placement: *managers

networks:
  metrics:
    name: metrics
    driver: overlay
    attachable: true

volumes:
  prometheus:
  grafana:
