apiVersion: 1
providers:
  - name: Fairlead
    folder: Fairlead
    type: file
    allowUiUpdates: true
    options:
      path: /etc/grafana/provisioning/dashboards
