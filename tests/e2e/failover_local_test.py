#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The connections of servers and containers that run on the balancers outlive the moves of the address."""
import contextlib
import json
import signal
import socket
import unittest

from failover import FRONT, SOURCES, Balancers, in_both
from premises import FAMILIES, WAIT_S
from support import ask_udp, make_socket, send_until_answered, wait_for
from lab.announced import routes
from lab.connections import Connections
from lab.lab import KEY
from lab.servers import CONTAINER_LINK, ECHO, LINES, Programs, plug_by_bridge, plug_by_veth, service
from lab.tun import TunLink

KINDS = ("fullnat", "dr", "loopback")
PORTS = {kind: LINES + 1 + i for i, kind in enumerate(KINDS)}
STAND_INS = "0.241.0.0/16"  # of the node's own UDP sockets
ROUTED_BEHIND_FIREWALL = """nft -f - <<'END'
flush chain inet docker out
table inet firewall {
    chain passing {
        type filter hook forward priority filter; policy drop
        ct state established accept
        ct state invalid drop
        iifname docker0 accept
    }
}
END
"""
DNAT = """nft -f - <<'END'
table inet published {{
    chain entry {{
        type nat hook prerouting priority dstnat
        fib daddr type local meta l4proto {{ tcp, udp }} th dport {{ {ports} }} dnat ip to {container.ip}
        fib daddr type local meta l4proto {{ tcp, udp }} th dport {{ {ports} }} dnat ip6 to {container.ip6}
    }}
}}
END
"""


class Moving(Balancers):
    forwards = ("fullnat",)

    @contextlib.contextmanager
    def moved(self, mesh=None):
        """The holder stops in order, and returns after the body."""
        holder, _ = self.holder()
        holder.kill_daemon(signal.SIGTERM)
        yield
        self.start(holder, mesh)
        self.wait_copied()


class ServersOnNodesTest(Moving, unittest.TestCase):
    mode = "tc"

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ports = PORTS
        for host in cls.lab.hosts:
            Programs(host).start(http=(), lines=[*PORTS.values()])
            host.run(f"ip route add 10.99.0.0/24 dev eth0 table 100; ip rule add from {host.ip} table 100")  # as with several uplinks
            host.run(f"ip address add 10.96.0.{host.number}/32 dev lo")  # a wildcard socket must not answer from it
            host.run("sysctl -qw net.ipv4.conf.all.rp_filter=1")

    def mesh(self):
        services = []
        for number, family, loopback in zip((4, 6), FAMILIES, ("127.0.0.1", "::1")):
            servers = [{"address": family(host.ip)} for host in self.lab.hosts]
            shared = {"addresses": [family(FRONT)], "announce": "arp", "scheduler": "rr"}
            sources = [family(SOURCES[0])]
            services += [service(f"fullnat-{number}", PORTS["fullnat"], PORTS["fullnat"], servers, sources=sources, **shared),
                         service(f"udp-{number}", ECHO, ECHO, servers, ("udp",), sources=sources, **shared),
                         service(f"dr-{number}", PORTS["dr"], PORTS["dr"], servers, forward="dr", **shared),
                         service(f"loopback-{number}", PORTS["loopback"], PORTS["loopback"], [{"address": loopback}], **shared)]
        nodes = [{"name": host.name, "vtep": host.ip} for host in self.lab.hosts]
        return {"key": KEY, "nodes": nodes, "services": services, "floating": in_both(SOURCES[0])}

    @staticmethod
    def open_connections(host):
        return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")) if not row["service"].startswith("udp"))

    def test_connections_survive_each_move_and_end_everywhere(self):
        self.holder()
        made = self.open()
        for _ in range(3):
            with self.keeps_udp(), self.moved():
                for connections in made.values():
                    connections.open(in_both(FRONT), 8)
                self.judge(made)
            self.judge(made)
        for connections in made.values():
            self.assertEqual({connection.task[0] for connection in connections.all()}, {host.name for host in self.lab.hosts})
            connections.close(connections.all())
        for host in self.lab.hosts:
            wait_for(lambda host=host: not self.open_connections(host), WAIT_S, f"{host.name} counts no connection")

    def test_nodes_own_sockets_reach_each_server(self):
        """No socket hook redirects these, so their packets have the node's address as their client."""
        for host in self.holder():
            sockets = [self.enterContext(make_socket(host, socket.SOCK_DGRAM)) for _ in range(4)]
            for asking in sockets:
                asking.connect((FRONT, ECHO))
            before = [send_until_answered(asking, "x") for asking in sockets]
            with Connections(self.client, PORTS["fullnat"]) as later:
                later.open([FRONT], 1)
                self.wait_copied()
            self.assertEqual([send_until_answered(asking, "x") for asking in sockets], before)

    def test_successors_own_server_keeps_its_connections_when_the_holder_dies(self):
        holder, other = self.holder()
        made = self.open(["fullnat", "dr"])
        for connections in made.values():
            connections.close([connection for connection in connections.all() if connection.task[0] != other.name])
        self.wait_copied()
        self.cut_power(holder)
        verdicts = [connections.verdict() for connections in made.values()]
        self.boot(holder)
        self.assertEqual([verdict.broken for verdict in verdicts], [[], []])
        self.assertTrue(all(verdict.fine for verdict in verdicts))


class ServersOnNodesXdpTest(ServersOnNodesTest):
    mode = "xdp"


class ContainersTest(Moving, unittest.TestCase):
    """Each node has the same bridge and the same container address, as with dockerd."""
    forwards = ("fullnat", "dr")
    plug = staticmethod(plug_by_bridge)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.containers = [cls.farm.add_container(host, cls.plug) for host in cls.lab.hosts]
        for host in cls.lab.hosts:
            Programs(host).start(http=(), echo=(), lines=[PORTS["fullnat"]])
            host.run("sysctl -qw net.ipv4.conf.all.rp_filter=1")

    def on_nodes(self, name, port, protocols=("tcp",)):
        return [service(f"{name}-{number}", port, port, [{"address": family(host.ip)} for host in self.lab.hosts], protocols,
                        addresses=[family(FRONT)], announce="arp", sources=[family(SOURCES[0])], scheduler="rr")
                for number, family in zip((4, 6), FAMILIES)]

    def mesh(self):
        mesh = super().mesh()
        mesh["services"] += self.on_nodes("on-nodes", PORTS["fullnat"])
        return mesh

    def test_containers_keep_their_connections(self):
        self.holder()
        ports = (self.ports["fullnat", "wlc"], self.ports["fullnat", "mh"], self.ports["dr", "wlc"], PORTS["fullnat"])
        made = {(container.name, port): self.enterContext(Connections(container, port)) for container in self.containers for port in ports}
        for _ in range(2):
            for connections in made.values():
                connections.open(in_both(FRONT), 8)
            self.wait_copied()
            with self.moved():
                self.judge(made)
            self.judge(made)
        holder, _ = self.holder()
        wait_for(lambda: self.metric(holder, "failover_ready"), WAIT_S, "the containers' flows are no obstacle")
        for connections in made.values():
            connections.reset(connections.all())
        for host in self.lab.hosts:
            wait_for(lambda host=host: not self.active(host), WAIT_S, f"{host.name} counts no connection")

    def test_standby_and_its_container_may_use_the_same_port(self):
        """The node's own sockets and checks go straight to the server, so netfilter sees no clash with the container's."""
        nodes = [{"name": host.name, "vtep": host.ip, "addresses": in_both(host.ip)} for host in self.lab.hosts]
        self.start_all(self.mesh() | {"nodes": nodes})
        holder, standby = self.holder()
        container = self.containers[self.lab.hosts.index(standby)]
        ways = {"container": (container, FRONT), "node": (standby, holder.ip)}
        made = {name: self.enterContext(Connections(machine, PORTS["fullnat"])) for name, (machine, _) in ways.items()}
        for first_port, order in ((20000, ("container", "node")), (20100, ("node", "container"))):
            for name in order:
                _, address = ways[name]
                made[name].open(in_both(address), 8, source_ports=range(first_port, first_port + 4))
        self.judge(made)

    def test_stateful_firewall_follows_a_routed_container(self):
        holder, other = self.holder()
        container = self.containers[self.lab.hosts.index(holder)]
        self.change(holder, ROUTED_BEHIND_FIREWALL, "nft 'delete table inet firewall; add rule inet docker out iifname docker0 masquerade'")
        for address, gateway in zip(in_both(container.ip), in_both(holder.ip)):
            self.add(other, "route", f"{address} via {gateway}")
        made = {"routed": self.enterContext(Connections(container, self.ports["fullnat", "wlc"]))}
        made["routed"].open(in_both(FRONT), 4)
        with self.moved():
            self.judge(made)

    def test_holder_restores_its_routes(self):
        """The repair of all routes comes every 10 s, and would not do it that often."""
        holder, _ = self.holder()
        flushes = []

        def flush_if_restored():
            if all(routes(holder, address) == {"local"} for address in (*in_both(FRONT), STAND_INS)):
                flushes.append(holder.run("ip route flush table all protocol 241; ip -6 route flush table all protocol 241"))
            return len(flushes) > WAIT_S // 10 + 2
        wait_for(flush_if_restored, WAIT_S, "the routes are back after each flush")

    def test_servers_behind_dnat_keep_their_flows(self):
        """As Docker publishes a container's port."""
        for host, container in zip(self.lab.hosts, self.containers):
            self.addCleanup(Programs(container, host.name).start(http=(), lines=[PORTS["dr"]]).stop)
            self.change(host, DNAT.format(container=container, ports=f"{PORTS['dr']}, {ECHO}"), "nft delete table inet published")
        mesh = self.mesh() | {"services": [*self.on_nodes("dnat", PORTS["dr"]), *self.on_nodes("dnat-udp", ECHO, ("udp",))]}
        self.start_all(mesh)
        self.holder()
        made = {"dnat": self.enterContext(Connections(self.client, PORTS["dr"]))}
        for _ in range(2):
            made["dnat"].open(in_both(FRONT), 8)
            with self.keeps_udp(), self.moved(mesh):
                self.judge(made)

    def test_holder_reaches_the_service_by_udp_in_both_families(self):
        holder, standby = self.holder()
        for address in in_both(FRONT):
            wait_for(lambda address=address: routes(holder, address), WAIT_S, "the holder has its route")
            self.assertTrue(ask_udp(holder, address, port=ECHO))
            self.assertTrue(ask_udp(standby, address, port=ECHO))


class RoutedContainersTest(ContainersTest):
    """As with CNI's ptp plugin."""
    plug = staticmethod(plug_by_veth)


class VpnClientsTest(ContainersTest):
    """The link has no Ethernet, as with WireGuard and OpenVPN."""

    @classmethod
    def plug(cls, host, container):
        cls.enterClassContext(TunLink((host, container), CONTAINER_LINK))


if __name__ == "__main__":
    unittest.main()
