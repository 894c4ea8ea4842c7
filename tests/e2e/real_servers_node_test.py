#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A node with ordinary servers, from its first file to its detach, and the loss of one of two nodes.

    client1, client2 -- router -- switch -- host1, web1 10.99.0.11, web2 10.99.0.12
"""
import json
import signal
import socket
import unittest

from support import WEB, Http, ask_udp, fragments, inside, make_socket, reasons, start_lab, wait_for
from lab.announced import routes, wait_holder
from lab.connections import Connections
from lab.servers import ECHO, HTTP, LINES, VIP, Farm, Programs, service
from real_servers import FLOATING, WAIT_S, Failover

FIRST_FILE = {"services": [{"name": "web", "ports": [{"published": 8000, "target": 80}], "check": {"type": "tcp"},
                            "backends": [{"address": "10.99.0.11"}, {"address": "10.99.0.12", "weight": 2}]}]}
SECOND_HTTP = 8080
TRACES = """ip -o link show | grep -o 'prog/xdp.*'
for interface in $(ls /sys/class/net); do tc filter show dev $interface ingress; tc filter show dev $interface egress; done
ls -A /sys/fs/bpf | grep fairlead; ip route show table all protocol 241; grep . /proc/sys/net/ipv4/ip_local_reserved_ports"""


class NodeCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=1, clients=2, routed=True)
        cls.node, cls.client, cls.farm = lab.host(1), lab.client, Farm(lab)
        cls.webs = [cls.farm.add(name).start(http=(HTTP, SECOND_HTTP)) for name in ("web1", "web2")]
        cls.farm.route(lab.hosts)

    def answers(self, target, count=20, client=None):
        flows = (client or self.client).flows(target, count)
        self.assertEqual(flows.errors, {})
        return flows.answers


class OptionsTest(NodeCase):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node.start_daemon(FIRST_FILE, timeout=WAIT_S)

    def serve(self, backends=None, **keys):
        self.node.reload({"vips": [VIP], "services": [service("web", WEB, HTTP, backends or self.webs, **keys)]})

    def wait_answer(self, name):
        wait_for(lambda: self.client.flows(f"{VIP}:{WEB}", 3, wait_ms=200).answers == {name: 3}, WAIT_S, f"{name} answers")

    def has_only_active_servers(self):
        rows = json.loads(self.node.fairlead("backends", "--json"))
        return {row["state"] for row in rows} - {"removed"} == {"active"}

    def assert_dropped(self, client, reason):
        before = reasons(self.node).get(reason, 0)
        with make_socket(client) as knocking:
            knocking.setblocking(False)
            knocking.connect_ex((VIP, WEB))
            wait_for(lambda: reasons(self.node).get(reason, 0) > before, WAIT_S, f"the node counts {reason}")
            self.assertRaises(OSError, knocking.getpeername)

    def test_first_file(self):
        self.node.reload(FIRST_FILE)
        wait_for(self.has_only_active_servers, WAIT_S, "both servers have passed their first check")
        answers = self.answers(f"{self.node.ip}:{WEB}", 600)
        self.assertAlmostEqual(answers["web2"], 400, delta=70, msg=answers)

    def test_server_is_a_client_of_its_own_service(self):
        self.serve(self.webs[:1])
        self.assertEqual(self.answers(f"{self.node.ip}:{WEB}", client=self.webs[0]), {"web1": 20})

    def test_each_backend_has_its_port(self):
        self.serve([self.webs[0], self.webs[0].backend(port=SECOND_HTTP), self.webs[1].backend(port=SECOND_HTTP)], scheduler="rr")
        seen = []
        for _ in range(3):
            with Http(self.client, VIP) as http:
                seen.append(http.get("/whoami").decode().split()[2])
        self.assertCountEqual(seen, [f"10.99.0.11:{HTTP}", f"10.99.0.11:{SECOND_HTTP}", f"10.99.0.12:{SECOND_HTTP}"])

    def test_sources(self):
        sources = ["10.99.0.31", "10.99.0.32"]
        self.node.ip_batch(*(f"address add {source}/32 dev eth0" for source in sources))
        self.serve(sources=sources)
        seen = set()
        for _ in range(40):
            with Http(self.client, VIP) as http:
                seen.add(http.whoami()[1].split(":")[0])
        self.assertEqual(seen, set(sources))

    def test_server_changes_its_mac(self):
        web = self.webs[1]
        self.serve([web])
        self.answers(f"{VIP}:{WEB}")
        web.run("echo 1 > /proc/sys/net/ipv4/conf/eth0/arp_notify; ip link set eth0 address 02:00:00:00:00:99")
        self.wait_answer("web2")

    def test_interface_comes_after_its_server(self):
        self.serve([{"address": "10.97.0.11"}])
        self.farm.add("late", "inner").start(echo=(), lines=())
        self.wait_answer("late")

    def test_deleted_egress_filter_comes_back(self):
        local = Programs(self.node, address="127.0.0.1").start(echo=(), lines=())
        self.addCleanup(local.stop)
        self.serve([local])
        self.node.run("tc qdisc del dev eth0 clsact")
        self.wait_answer("host1")

    def test_allow(self):
        self.serve(allow=[f"{self.client.ip}/32"])
        self.answers(f"{VIP}:{WEB}")
        self.assert_dropped(self.lab.clients[1], "drop_access")

    def test_rate(self):
        self.serve(rate=5)
        before = reasons(self.node).get("drop_rate", 0)
        flows = self.client.flows(f"{VIP}:{WEB}", 200, wait_ms=500)
        self.assertGreater(flows.failed, 100)
        self.assertGreater(reasons(self.node)["drop_rate"] - before, 100)
        self.answers(f"{VIP}:{WEB}", 3, self.lab.clients[1])

    def test_addresses_share_a_port_and_are_announced(self):
        self.node.reload({"services": [service("web", WEB, HTTP, self.webs[:1], addresses=[FLOATING], announce="arp"),
                                       service("other", WEB, HTTP, self.webs[1:], addresses=[VIP], announce="route")]})
        wait_holder([self.node], FLOATING)
        wait_for(lambda: "241" in routes(self.node, VIP), WAIT_S, "the route is exported")
        self.assertEqual(self.answers(f"{FLOATING}:{WEB}"), {"web1": 20})
        self.assertEqual(self.answers(f"{VIP}:{WEB}"), {"web2": 20})
        self.assertEqual(self.client.flows(f"{self.node.ip}:{WEB}", 3).errors, {"refused": 3})


class FragmentsTest(NodeCase):
    def test_first_fragment_comes_late_and_is_too_long_for_the_tunnel(self):
        """The others are released behind it, and have to wait again while it is fragmented."""
        server = self.webs[0].prepare("dr")
        server.unwrap()
        self.node.start_daemon({"vips": [VIP], "services": [service("echo", ECHO, ECHO, [server], ("udp",), forward="ipip")]}, timeout=WAIT_S)
        self.assertTrue(ask_udp(self.client, VIP, port=ECHO))
        asking = self.enterContext(make_socket(self.client, socket.SOCK_DGRAM))
        asking.connect((VIP, ECHO))
        raw = self.enterContext(inside(self.client, lambda: socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)))
        payload = b"".join(b"%04d" % i for i in range(1000))
        for number, order in enumerate(((2, 0, 1), (2, 1, 0), (1, 0, 2)), 1):
            parts = fragments(asking.getsockname(), (VIP, ECHO), payload, number, size=1480)
            for index in order:
                raw.sendto(parts[index], (VIP, 0))
            self.assertTrue(asking.recv(65535).endswith(payload))
        self.assertLess(reasons(self.node)["fragment_held"], 30)


class LifeTest(NodeCase):
    def test_first_server_joins_a_mesh_and_detach_leaves_nothing(self):
        lab, node = self.lab, self.node
        node.run("echo '1024 65535' > /proc/sys/net/ipv4/ip_local_port_range")  # so that fullnat reserves ports
        tasks = lab.service("tasks", LINES + 1, 80, [node.task("line", "lineserver")])
        node.start_daemon(lab.mesh([tasks]), timeout=WAIT_S)
        old = self.enterContext(Connections(self.client, LINES + 1))
        old.open([node.ip], 10)

        local = Programs(node, address="127.0.0.1").start(echo=(), lines=())
        mesh = lab.mesh([tasks])
        mesh["services"] += [service("web", WEB, HTTP, [*self.webs, local], scheduler="rr"),
                             service("echo", ECHO, ECHO, self.webs[:1], protocols=("udp",))]
        node.reload(mesh, WAIT_S)
        self.assertEqual(self.answers(f"{node.ip}:{WEB}", 30).keys(), {"web1", "web2", "host1"})
        self.assertEqual(ask_udp(self.client, node.ip)[0][0], "web1")
        old.open([node.ip], 10)
        self.assertEqual([str(connection) for connection in old.verdict().broken], [])

        node.kill_daemon(signal.SIGTERM)
        traces = node.output(TRACES, check=False)
        for trace in "fl_local", "fairlead", "1024-32767":
            self.assertIn(trace, traces)
        node.fairlead("detach")
        self.assertEqual(node.output(TRACES, check=False), "")
        self.assertEqual(self.client.flows(f"{node.ip}:{WEB}", 3).errors, {"refused": 3})
        self.assertEqual(self.answers(f"{node.ip}:{HTTP}", 3), {"host1": 3})


class FailoverTest(Failover, unittest.TestCase):
    pass


if __name__ == "__main__":
    unittest.main()
