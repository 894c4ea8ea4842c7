# SPDX-License-Identifier: BSD-2-Clause
"""
README.md's first example under a busy site's load. busy_site_test.py and tests/nightly/busy-site use it.

    client1, client2 -- switch --+-- host1: the load balancer
                                 +-- web1, web2: nginx, and udpecho on port 53
"""
import contextlib
import json
import subprocess
import sys

from support import Lab, reasons, wait_for
from lab import flood
from lab.servers import HTTP, VIP, Farm, service

PORT, DNS, CONTROL = 8000, 53, 8001
CLIENTS = ("10.200.0.1", "10.200.15.160")  # 4,000 addresses
CLIENTS_PREFIX = "10.200.0.0/20"
ONE_WAY = ("dr", "ipip", "gue")
WAIT_S = 60
SHARED_COUNT_AT = 38  # in struct lb_director
DIRECTOR = "pinned /sys/fs/bpf/fairlead/maps/fl_director key 0 0 0 0"
LOSS = """table netdev loss {{
    chain {port} {{ type filter hook ingress device "{port}" priority 0; ip protocol tcp numgen random mod 100 < 1 drop; }}
}}
"""
HAPROXY = """global
    nbthread 1
    maxconn 4000
defaults
    mode tcp
    retries 0
    timeout connect 20s
    timeout client 60s
    timeout server 60s
listen web
    bind :{port}
    balance roundrobin
    server web1 {0}:80
    server web2 {1}:80 weight 2
"""


def narrow_ports(node, count):
    """No setting gives so few source ports. A write of the tables would undo it, so they must have a fixed size."""
    value = json.loads(node.output(f"bpftool -j map lookup {DIRECTOR}"))["value"]
    value[SHARED_COUNT_AT:SHARED_COUNT_AT + 2] = [hex(byte) for byte in count.to_bytes(2, sys.byteorder)]
    node.run(["bpftool", "map", "update", *DIRECTOR.split(), "value", *value])


class Site:
    def __init__(self, arguments=(), offloads=False):
        self.lab = lab = Lab(hosts=1, clients=2, offloads=offloads)
        lab.uplink_arguments = tuple(arguments)
        self.node, self.client, self.farm = lab.host(1), lab.client, Farm(lab)
        self.servers = [self.farm.add(name).start(echo=(DNS,), lines=()) for name in ("web1", "web2")]
        self.client.own(CLIENTS_PREFIX)
        # A client that closes first has a TIME-WAIT of its own for each connection.
        self.client.run("cd /proc/sys/net/ipv4; echo 1024 65535 > ip_local_port_range; echo 0 > tcp_max_tw_buckets")
        for machine in (self.node, *self.servers):
            machine.ip_batch(f"route add {CLIENTS_PREFIX} via {self.client.ip}", f"route add {flood.FORGED} via {lab.clients[1].ip}")
        self.farm.route([self.node])
        lab.switch.run("echo 0 > /proc/sys/net/bridge/bridge-nf-call-iptables", check=False)
        if "xdp" not in arguments:  # only XDP needs a veth's NAPI, which costs a third of the rate
            for machine in (*lab.clients, self.node, *self.servers):
                machine.run("ethtool -K eth0 gro off")
                lab.switch.run(f"ethtool -K {machine.name} gro off")

    def close(self):
        self.lab.close()

    def restart(self, services=(), limits=None, **keys):
        """Starts the example on new tables, which know nothing of the servers' TIME-WAITs. keys: of its service."""
        if self.node.daemon.running:
            self.node.kill_daemon()
            self.node.fairlead("detach")
        one_way = keys.get("forward") in ONE_WAY
        self.target = f"{VIP}:{HTTP}" if one_way else f"{self.node.ip}:{PORT}"
        backends = [self.servers[0].backend(), self.servers[1].backend(weight=2)]
        web = service("web", HTTP if one_way else PORT, HTTP, backends, **keys)
        self.mesh = {"services": [web, *services], **({"vips": [VIP]} if one_way else {}), **({"limits": limits} if limits else {})}
        self.node.start_daemon(self.mesh, timeout=WAIT_S)

    def start(self, services=(), **keys):
        self.restart(services, check={"type": "tcp"}, **keys)
        wait_for(lambda: self.client.flows(self.target, 12, wait_ms=300).answers.keys() == {"web1", "web2"}, WAIT_S, "both answer")

    def start_with_few_ports(self, count):
        self.restart(limits={"flows": 1 << 16})
        narrow_ports(self.node, count)

    @contextlib.contextmanager
    def haproxy(self):
        """Yields the address of HAProxy before the same servers."""
        config = self.node.folder / "haproxy.cfg"
        config.write_text(HAPROXY.format(*(server.ip for server in self.servers), port=CONTROL))
        with self.node.popen(["haproxy", "-db", "-f", config]) as process:
            wait_for(lambda: self.node.output(f"ss -Hltn sport = :{CONTROL}"), WAIT_S, "HAProxy listens")
            try:
                yield f"{self.node.ip}:{CONTROL}"
            finally:
                process.kill()

    @contextlib.contextmanager
    def loss(self):
        """1 % of the packets on each link, in each direction."""
        ports = [machine.name for machine in (self.client, self.node, *self.servers)]
        self.lab.switch.run(["nft", "-f", "-"], input="".join(LOSS.format(port=port) for port in ports))
        try:
            yield
        finally:
            self.lab.switch.run("nft delete table netdev loss")

    @contextlib.contextmanager
    def flood(self, target, count, seconds):
        command = [sys.executable, flood.__file__, *target.split(":"), count, seconds]
        with self.lab.clients[1].popen(command, stdout=subprocess.PIPE, text=True) as process:
            process.stdout.readline()
            yield
            self.flood_s = float(process.stdout.readline())

    def load(self, count, target=None, **options):
        options = {"closer": "server", "parallel": 64, "wait_ms": WAIT_S * 1000, "timeout": options.get("seconds", 0) + 2 * WAIT_S, **options}
        return self.client.flows(target or self.target, count, **options)

    def drops(self):
        """The node's refusals of new flows."""
        return {name: count for name, count in reasons(self.node).items()
                if count and name.startswith(("drop_", "servers_full")) and name != "drop_server_stale"}

    def entries(self):
        return json.loads(self.node.output("bpftool -j map show pinned /sys/fs/bpf/fairlead/maps/fl_conns"))["max_entries"]
