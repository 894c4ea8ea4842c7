#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
examples/kubernetes-api: the nodes are the API servers' machines, and clients too. An API server stops, and the holder dies.

nginx stands in for the API servers. With kube-apiserver and kubeadm on PATH, or in the folder FL_KUBERNETES, a second test runs
the real ones, with certificates that kubeadm makes from the example's kubeadm.yaml.
"""
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import unittest

from network_examples import RoutedExample, Session
from support import wait_for
from lab import tools
from lab.certificates import SERVER, Authority
from lab.reader import PATIENCE_S

ADDRESS, PORT = "10.99.0.200", 6443
PKI = "/etc/kubernetes/pki"
KUBE_APISERVER = shutil.which("kube-apiserver", path=os.environ.get("FL_KUBERNETES"))
CREATE = "Create the Kubernetes cluster"
NGINX_CONF = """daemon off; master_process off; pid /run/api.pid; events {{}}
http {{
    access_log off; keepalive_timeout 1h;
    server {{
        listen 6443 ssl; ssl_certificate {name}.pem; ssl_certificate_key {name}.key;
        location = /readyz {{
            if (-f /run/stopping) {{ return 500 "[-]shutdown failed"; }}
            return 200 ok;
        }}
        location = /livez {{ return 200 ok; }}
    }}
}}"""


class ApiSession(Session):
    """server: the name of the host whose certificate it got."""

    def __init__(self, machine, context):
        super().__init__(machine, ADDRESS, PORT)
        self.machine = machine
        self.sock = context.wrap_socket(self.sock, server_hostname=ADDRESS)
        self.server, = (name for _, name in self.sock.getpeercert()["subjectAltName"] if name.startswith("host"))


class ControlPlane:
    """The scenes. A subclass has make_authority(), start_api(host) and begin_shutdown(host)."""

    def connect(self, machine, count):
        sessions = [ApiSession(machine, self.context) for _ in range(count)]
        for session in sessions:
            self.addCleanup(session.close)
            self.assertEqual(session.get("/livez"), b"ok")
        return sessions

    def connect_all(self):
        """From each machine with power, to each API server that takes clients."""
        sessions = []
        for machine in (self.site.client, *self.site.hosts):
            def reaches_each(machine=machine):
                sessions.extend(self.connect(machine, 1))
                return {session.server for session in sessions if session.machine is machine} >= set(self.ready)
            wait_for(reaches_each, PATIENCE_S, f"{machine.name} reaches {self.ready}")
        self.assertEqual({session.server for session in sessions}, set(self.ready))
        return sessions

    def wait_ready(self, hosts):
        self.ready = [host.name for host in hosts]
        self.site.wait_states("kube-api", ["active" if host in hosts else "failed" for host in self.site.lab.hosts], self.site.hosts)

    def judge(self, sessions, lost):
        """The lost API server's clients learn of it without sending, as those of a watch must. All others go on."""
        for session in sessions:
            with self.subTest(client=session.machine.name, server=session.server):
                if session.server != lost.name:
                    self.assertEqual(session.get("/livez"), b"ok")
                else:
                    self.assertEqual(first_event(session.sock), "reset")
            session.close()

    def start(self):
        site = self.site
        site.start_fairlead("Start Fairlead")
        self.wait_ready([])
        self.assertEqual(site.run("Start Fairlead").count("connection refused"), 3)
        authority = self.make_authority()
        self.context = ssl.create_default_context(cadata=authority)
        self.context.verify_flags &= ~ssl.VERIFY_X509_STRICT
        for machine in (site.client, *site.hosts):
            machine.run(f"mkdir -p {PKI}; cat > {PKI}/ca.crt", input=authority)
        for number, host in enumerate(site.hosts, 1):
            self.start_api(host)
            self.wait_ready(site.hosts[:number])
            site.holder()
            self.assertEqual(self.connect(host, 1)[0].get("/readyz"), b"ok")  # as kubeadm asks, also on the first machine
        self.assertNotIn("failed", site.run(CREATE))
        self.assertEqual(site.run(CREATE), "ok\n" * 4)

    def check_shutdown(self):
        site, stopping = self.site, self.site.hosts[-1]
        sessions = self.connect_all()
        self.begin_shutdown(stopping)
        self.wait_ready(site.hosts[:-1])
        self.assertRegex(site.run("When an API server stops"), rf"{stopping.ip}\b.* failed .*500")
        self.judge(sessions, stopping)
        self.judge(self.connect_all(), stopping)
        self.start_api(stopping)
        self.wait_ready(site.hosts)

    def check_power_loss(self):
        site, holder = self.site, self.site.holder()
        sessions = [session for session in self.connect_all() if session.machine is not holder]
        site.wait_flows(sessions)
        site.cut_power(holder)
        self.connect(site.client, 3)  # before any check has failed
        self.judge(sessions, holder)
        self.wait_ready(site.hosts)
        self.connect_all()

    def test_control_plane(self):
        self.site = self.enterContext(RoutedExample("kubernetes-api", hosts=3, servers=1))
        self.processes = {}
        self.start()
        self.check_shutdown()
        self.check_power_loss()

    def spawn(self, machine, command):
        """After the machine's earlier one has ended."""
        if earlier := self.processes.get(machine):
            earlier.terminate()
            earlier.wait(2 * PATIENCE_S)
        with open(machine.folder / "kubernetes.log", "a") as log:
            self.processes[machine] = machine.popen(command, stdout=log, stderr=subprocess.STDOUT)


def first_event(tls):
    """What ends a wait on the connection, read below TLS, which takes a reset for an end of file."""
    try:
        return socket.socket.recv(tls, 1, socket.MSG_PEEK)
    except ConnectionResetError:
        return "reset"


class StandInTest(ControlPlane, unittest.TestCase):
    def make_authority(self):
        self.authority = Authority(self.site.lab.dir / "authority")
        return (self.authority.folder / "ca.pem").read_text()

    def start_api(self, host):
        self.authority.issue(host.name, SERVER, f"subjectAltName=DNS:{host.name},IP:{ADDRESS}")
        path = self.authority.folder / f"{host.name}.conf"
        path.write_text(NGINX_CONF.format(name=host.name))
        host.run("rm -f /run/stopping")
        self.spawn(host, [tools.NGINX, "-e", "stderr", "-c", path])

    def begin_shutdown(self, host):
        host.run("touch /run/stopping")


@unittest.skipUnless(KUBE_APISERVER, "no kube-apiserver on PATH or in FL_KUBERNETES")
class RealTest(ControlPlane, unittest.TestCase):
    """etcd runs on server1. Each API server has the arguments of the static pod that kubeadm writes, but for those of etcd."""

    def kubeadm(self, host, *phase):
        """The lab has no container runtime to detect, and no way to look up the newest release."""
        program = pathlib.Path(KUBE_APISERVER).with_name("kubeadm")
        version = host.output([program, "version", "-o", "short"])
        settings = (f"kubernetesVersion: {version}\n---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                    "nodeRegistration: {criSocket: 'unix:///run/none.sock'}\n")
        host.run("cat > /run/kubeadm.yaml", input=(host.folder / "kubeadm.yaml").read_text() + settings)
        host.run([program, "init", "phase", *phase, "--config", "/run/kubeadm.yaml"])

    def make_authority(self):
        first, *others = self.site.hosts
        store = self.site.machines["server1"]
        self.etcd = f"http://{store.ip}:2379"
        self.spawn(store, ["etcd", "--data-dir", "/run/etcd", "--listen-client-urls", self.etcd, "--advertise-client-urls", self.etcd])
        self.kubeadm(first, "certs", "all")
        shared = first.run(f"cd {PKI}; tar -c ca.* sa.* front-proxy-ca.*", text=False).stdout
        for host in others:
            host.run(f"mkdir -p {PKI}; tar -x -C {PKI}", input=shared, text=False)
        return first.output(f"cat {PKI}/ca.crt") + "\n"

    def start_api(self, host):
        self.kubeadm(host, "certs", "all")
        self.kubeadm(host, "control-plane", "apiserver")
        manifest = host.output("cat /etc/kubernetes/manifests/kube-apiserver.yaml")
        arguments = re.findall(r"(?m)^ +- (--(?!etcd-).*)$", manifest)
        self.spawn(host, [KUBE_APISERVER, *arguments, f"--etcd-servers={self.etcd}"])

    def begin_shutdown(self, host):
        self.processes[host].terminate()


if __name__ == "__main__":
    unittest.main()
