#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Announced IPv6 addresses, access rules and router advertisements, in static mode.

    client1 -- router -- switch -- host1, host2, host3

The hosts' default routes come from the router's advertisements.
"""
import json
import signal
import socket
import unittest

from support import BUILD, Lab, connect, make_socket, reasons, wait_for
from lab.announced import WAIT_S, announced, filter_macs, routes, wait_holder, wait_router_sends_to
from lab.connections import Connections
from lab.machine import twin
from metrics_test import PORT as METRICS_PORT

FLOATING, ROUTED, PORT = twin("10.99.0.200"), twin("192.0.2.10"), 7000
GROUP = "ff02::1:ff00:200"
EXPORTED, INWARD = "241", "main"  # routing tables
RULES = "/run/access.rules"
ARGUMENTS = ("--metrics-addr", f"127.0.0.1:{METRICS_PORT}", "--access-rules", RULES)
ADVERTISE = """
import socket, struct, sys
raw = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
raw.sendto(struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, int(sys.argv[1]), 0, 0), ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
"""


def default_lifetime_s(host):
    found = json.loads(host.output("ip -json -6 route show default protocol ra") or "[]")
    return found[0]["expires"] if found else 0


class Announce6Test(unittest.TestCase):
    def mesh(self, drained=None, **floating):
        lab = self.lab
        mesh = lab.mesh([lab.service("floating", PORT, 80, self.tasks, addresses=[FLOATING, lab.router.ip6], announce="arp", **floating),
                         lab.service("routed", PORT + 1, 80, self.routed_tasks, addresses=[ROUTED], announce="route")])
        if drained:
            mesh["nodes"][drained.number - 1]["state"] = "drain"
        return mesh

    def advertise(self, lifetime_s):
        def heard():
            self.lab.router.run(f"python3 - {lifetime_s}", input=ADVERTISE, check=False)
            return all(default_lifetime_s(host) > lifetime_s / 2 for host in self.lab.hosts)
        wait_for(heard, WAIT_S, "the hosts have the advertised route")

    def answers(self, address, port):
        try:
            with connect(self.lab.client, address, port):
                return True
        except OSError:
            return False

    def wait_served(self, address=FLOATING, port=PORT):
        wait_for(lambda: self.answers(address, port), WAIT_S, f"{address} answers")

    def check_blocked(self, holder):
        before = reasons(holder).get("drop_access", 0)
        with make_socket(self.lab.client, socket.SOCK_STREAM, address="::") as client:
            client.setblocking(False)
            client.connect_ex((FLOATING, PORT))
            wait_for(lambda: reasons(holder).get("drop_access", 0) > before, WAIT_S, "the SYN is dropped")
            self.assertRaises(OSError, client.getpeername)

    def check_access(self, holder):
        client = self.lab.client
        holder.reload(self.mesh(allow=[client.ip, "2001:db8:ffff::/48"]))
        self.check_blocked(holder)
        holder.reload(self.mesh(allow=[f"{client.ip6}/64"]))
        self.wait_served()
        for rules, check in ((f"drop from not {client.ip}", self.check_blocked),
                             (f"drop from {client.ip6} to {FLOATING}", self.check_blocked),
                             (f"drop to not {FLOATING}", lambda _: self.wait_served()),
                             ("", lambda _: self.wait_served())):
            holder.run(f"cat > {RULES}", input=rules)
            holder.reload(self.mesh())
            check(holder)

    def check_views(self, holder):
        """The router's own address is announced too, by mistake."""
        router = self.lab.router
        mac = router.output("cat /sys/class/net/eth0/address")
        for host in self.lab.hosts:
            wait_for(lambda host=host: announced(host)[router.ip6]["conflict"] == mac, WAIT_S, "the conflict is known")
            rows = announced(host)
            self.assertEqual(rows[FLOATING]["state"], "holder" if host is holder else "standby")
            self.assertEqual((rows[ROUTED]["state"], routes(host, ROUTED)), ("exported", {EXPORTED}))
        self.assertIn(f'fairlead_address_announced{{address="{FLOATING}",announce="arp"}} 1',
                      holder.curl(f"http://127.0.0.1:{METRICS_PORT}/metrics"))
        self.assertRegex(holder.fairlead("addresses"), rf"{FLOATING} +arp +holder +{holder.uplink} +{holder.name} +-")

    def check_kernel_answers_without_daemon(self, holder):
        holder.kill_daemon(signal.SIGINT)
        self.assertIn(GROUP, holder.output(f"ip -6 maddress show dev {holder.uplink}"))
        self.lab.router.run(f"ip neighbour flush to {FLOATING}")
        self.wait_served()

    def check_a_forwarding_node_does_not_loop(self, host):
        host.run("echo 1 > /proc/sys/net/ipv6/conf/all/forwarding")
        wait_for(lambda: routes(host, ROUTED) == {EXPORTED, INWARD}, WAIT_S, "the blackhole route in the main table")

    def check_detach(self, host):
        host.kill_daemon()
        host.fairlead("detach")
        self.assertEqual(routes(host, ROUTED), set())
        self.assertEqual(host.output(f"tc filter show dev {host.uplink} ingress; ls /sys/fs/bpf | grep fairlead; "
                                     f"ip -6 maddress | grep {GROUP}", check=False), "")

    def check_refusals(self, host):
        """The machine loses what IPv6 needs, step by step."""
        alone = {"uplink": host.uplink, "services": [self.lab.service("web", PORT, 80, [], families=["ipv4", "ipv6"])]}
        only_tentative = (f"ip -6 address flush dev {host.uplink} scope global; ip link add idle0 type veth peer idle1; "
                          "echo 1 > /proc/sys/net/ipv6/conf/idle0/accept_dad; ip address add 2001:db8:77::1/64 dev idle0")
        for change, mesh, refusal in (
                (only_tentative, alone, "the node has no IPv6 address"),
                (f"echo 1 > /proc/sys/net/ipv6/conf/{host.uplink}/disable_ipv6", alone, "disable_ipv6=0"),
                (f"ip link set {host.uplink} mtu 1329", self.mesh() | {"node": host.name}, "raise it to 1330")):
            host.run(f"set -e; {change}; cat > /run/refused.json", input=json.dumps(mesh))
            checked = host.run([BUILD / "agent/daemon/fairleadd", "--static", "/run/refused.json", "--check"], check=False)
            self.assertIn(refusal, checked.stderr)
            self.assertNotEqual(checked.returncode, 0)

    def moves_from(self, old, hosts):
        new = wait_holder(hosts, FLOATING, among=[host for host in hosts if host is not old])
        wait_router_sends_to(new, FLOATING)
        return new

    def test_addresses_follow_the_nodes(self):
        self.lab = lab = self.enterContext(Lab(hosts=3, routed=True, ipv6=True))
        hosts = lab.hosts
        filter_macs(hosts)
        for host in hosts:
            host.run(f"touch {RULES}; ip -6 route del default")
        self.tasks = [host.task(f"line{host.number}", "lineserver") for host in hosts]
        self.routed_tasks = [hosts[0].task("routed", "lineserver")]
        self.advertise(1000)
        lab.start_daemons(self.mesh(), ARGUMENTS)
        first = wait_holder(hosts, FLOATING)
        for host in hosts:
            self.assertEqual(host.output("cat /proc/sys/net/ipv6/conf/lo/forwarding"), "1")
            self.assertGreater(default_lifetime_s(host), 0)
        self.advertise(8000)
        lab.router.run(f"ip -6 route add {ROUTED} via {hosts[1].ip6}")
        self.wait_served()
        self.wait_served(ROUTED, PORT + 1)
        self.check_views(first)
        self.check_access(first)
        connections = self.enterContext(Connections(lab.client, PORT))
        connections.open([FLOATING], 30)

        self.check_kernel_answers_without_daemon(first)
        first.start_daemon(self.mesh(drained=first))
        second = self.moves_from(first, hosts)
        self.assertEqual(routes(first, ROUTED), set())
        lab.power_off(second)
        third = self.moves_from(first, [host for host in hosts if host is not second])
        verdict = connections.verdict()
        self.assertEqual([str(connection) for connection in verdict.broken], [])
        self.assertTrue(verdict.fine)
        self.check_a_forwarding_node_does_not_loop(third)
        self.check_detach(third)
        self.check_refusals(third)


if __name__ == "__main__":
    unittest.main()
