# For `kubeadm init --config kubeadm.yaml` on the first machine, with Kubernetes 1.31 or newer. Add your own settings.
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
# kubeadm writes this address into the kubeconfig files, and into each API server's certificate.
controlPlaneEndpoint: 10.99.0.200:6443
apiServer:
  extraArgs:
    # An API server that is told to stop fails /readyz, but serves for this long. The balancers take it out within
    # 8 s (interval x fall + timeout), so no new client meets a closed port.
    - name: shutdown-delay-duration
      value: 10s
