# Nodes in static mode, started with --metrics-addr 0.0.0.0:9323. List them in a file of your own in this folder, such
# as nodes.yml; Prometheus notices it by itself:
#
#   - targets: [192.0.2.1:9323, 192.0.2.2:9323]
[]
