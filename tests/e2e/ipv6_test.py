#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
IPv6 clients at published ports, in static mode.

    client1 --- router ---+--- host1: no task
                          +--- host2: both families (web6, echo6)
                          `--- host3: tasks that listen on IPv4 alone (web4, echo4; bare has no IPv6 address)
"""
import contextlib
import ipaddress
import random
import socket
import unittest

from support import (MAY_FRAGMENT, TCP_REPAIR, Http, ask_udp, checksum_errors, connect, file_digest, make_socket, reasons,
                     send_until_answered, start_lab, wait_for)
from lab.lab import UPLINK
from lab.machine import endpoint, twin
from lab.tun import TunLink

BOTH = ["ipv4", "ipv6"]
NATIVE, TRANSLATED, BARE, DIRECT, UNASKED, ONLY6, EMPTY, NAMES6, NAMES4, STICKY, GUARDED6, GUARDED4 = range(8001, 8013)
PSEUDO = ipaddress.ip_network("240.0.0.0/6")
VIP = twin("192.0.2.10")


def echo_of_long(asking, payload):
    """Each sender loses a datagram to each narrower hop, before it knows the path's MTU."""
    def answer():
        with contextlib.suppress(OSError):
            asking.send(payload.encode())
            return asking.recv(65535).decode().split(" ")[2]
    asking.settimeout(0.2)
    return wait_for(answer, 20, "a long datagram's echo")


class Ipv6Test(unittest.TestCase):
    arguments = ()  # of the entry node's daemon
    mib = 100 if UPLINK == "xdp" else 4

    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=3, routed=True, ipv6=True)
        cls.client, cls.entry = lab.client, lab.host(1)
        cls.web6, cls.echo6 = lab.host(2).task("web6"), lab.host(2).task("echo6", "udpecho")
        cls.web4 = lab.host(3).task("web4", ipv6="unused")
        cls.echo4 = lab.host(3).task("echo4", "udpecho", ipv6="unused")
        bare = lab.host(3).task("bare", ipv6="none")
        cls.guarded6, cls.guarded4 = lab.host(2).task("guarded6"), lab.host(3).task("guarded4", ipv6="unused")
        for task in (cls.guarded6, cls.guarded4):  # before the daemons start, which would see a change after a minute
            task.namespace_run("cd /proc/sys/net/ipv4; echo 2 > tcp_syncookies; echo 2 > tcp_timestamps")
        cls.digest = lab.blob("large", cls.mib)
        lab.blob("small", 1)
        cls.mesh = lab.mesh([
            lab.service("native", NATIVE, 80, [cls.web6], families=BOTH),
            lab.service("native-udp", NATIVE, 80, [cls.echo6], "udp", families=BOTH),
            lab.service("translated", TRANSLATED, 80, [cls.web4], families=BOTH),
            lab.service("translated-udp", TRANSLATED, 80, [cls.echo4], "udp", families=BOTH),
            lab.service("bare", BARE, 80, [bare], families=BOTH),
            lab.service("direct", DIRECT, 80, [cls.web6, cls.web4], families=BOTH, **{"return": "dsr"}),
            lab.service("unasked", UNASKED, 80, [cls.web6]),
            lab.service("only6", ONLY6, 80, [cls.web6], families=["ipv6"]),
            lab.service("names6", NAMES6, 53, [cls.web6], "udp", families=BOTH),
            lab.service("names4", NAMES4, 53, [cls.web4], "udp", families=BOTH),
            lab.service("sticky", STICKY, 80, [cls.web6, cls.web4], families=BOTH, scheduler="rr", affinity="10m,/32,/64"),
            lab.service("guarded6", GUARDED6, 80, [cls.guarded6], families=BOTH, syn_cookies=1),
            lab.service("guarded4", GUARDED4, 80, [cls.guarded4], families=BOTH, syn_cookies=1),
            lab.service("empty", EMPTY, 80, [], families=BOTH)], vips=[VIP])
        for host in lab.hosts:
            cls.start(host)
        lab.router.run(f"ip -6 route add {VIP} via {cls.entry.ip6}")

    @classmethod
    def start(cls, host):
        host.start_daemon(cls.mesh, cls.arguments if host is cls.entry else ())

    def seen_as(self, address, port):
        """The client's address as nginx logs it."""
        with Http(self.client, address, port) as http:
            return http.whoami()[1].rsplit(":", 1)[0]

    def narrow(self):
        """The router's link to the client carries 1,280 bytes, which neither end knows."""
        self.lab.router.run("ip link set clients mtu 1280")
        self.addCleanup(self.lab.router.run, "ip link set clients mtu 1500")
        for task in (self.web6, self.web4, self.echo6, self.echo4):
            task.host.run("ip route flush cache; ip -6 route flush cache", net=task.netns)

    def test_the_task_sees_the_client(self):
        for address in [*(host.ip6 for host in self.lab.hosts), VIP]:
            with self.subTest(address):
                self.assertEqual(self.seen_as(address, NATIVE), self.client.ip6)
                words, port = ask_udp(self.client, address, port=NATIVE)
                self.assertEqual(words, ["echo6", f"{self.client.ip6}:{port}", "hello"])
        self.assertEqual(self.seen_as(self.entry.ip, NATIVE), self.client.ip)

    def test_an_ipv4_task_sees_one_pseudo_address(self):
        seen = {self.seen_as(host.ip6, port) for host in self.lab.hosts for port in (TRANSLATED, BARE)}
        seen |= {ask_udp(self.client, host.ip6, port=TRANSLATED)[0][1].split(":")[0] for host in self.lab.hosts}
        self.assertEqual(len(seen), 1, seen)
        self.assertIn(ipaddress.ip_address(seen.pop()), PSEUDO)

    def test_nothing_opens_unasked(self):
        for host in self.lab.hosts:
            for address, port in ((host.ip6, UNASKED), (host.ip, ONLY6)):
                with self.assertRaises(ConnectionRefusedError):
                    connect(self.client, address, port)
            self.assertEqual(self.seen_as(host.ip6, ONLY6), self.client.ip6)

    def test_a_service_without_backends_refuses(self):
        before = reasons(self.entry).get("icmp_unreachable", 0)
        with self.assertRaises(ConnectionRefusedError):
            connect(self.client, self.entry.ip6, EMPTY)
        self.assertGreater(reasons(self.entry)["icmp_unreachable"], before)

    def test_direct_return(self):
        before = reasons(self.entry).get("tunnel_return", 0)
        names = set()
        while names != {"web4", "web6"}:
            with Http(self.client, VIP, DIRECT) as http:
                names.add(http.whoami()[0])
        self.assertEqual(reasons(self.entry).get("tunnel_return", 0), before)

    def test_bulk_each_way_over_a_narrow_path(self):
        self.narrow()
        for task, port in ((self.web6, NATIVE), (self.web4, TRANSLATED)):
            with self.subTest(task.name):
                url, copy = f"http://{endpoint(self.entry.ip6, port)}", self.lab.dir / "copy"
                self.client.curl(f"{url}/large", "-f", "-o", copy, timeout=200)
                self.assertEqual(file_digest(copy), self.digest)
                self.client.curl(f"{url}/upload/large", "-f", "-T", copy, timeout=200)
                self.assertEqual(file_digest(task.uploads / "large"), self.digest)
                (task.uploads / "large").unlink()
                learnt = task.host.output("ip route show cache; ip -6 route show cache", net=task.netns)
                self.assertIn("mtu 1280" if task is self.web6 else "mtu 1260", learnt)
        self.assertEqual(checksum_errors(self.lab), {})

    def test_fragments_both_ways(self):
        self.narrow()
        for host in self.lab.hosts:
            for port in (NATIVE, TRANSLATED):
                with self.subTest(host=host.name, port=port), make_socket(self.client, socket.SOCK_DGRAM, address="::") as asking:
                    asking.connect((host.ip6, port))
                    payload = "".join(f"{i:05}" for i in range(1000))
                    self.assertEqual(echo_of_long(asking, payload), payload)

    def test_datagrams_without_df_are_fragmented_for_any_path(self):
        """As a DNS server sends them, which heeds no error. None is repeated."""
        self.narrow()
        with make_socket(self.web4, socket.SOCK_DGRAM, 53) as server:
            server.setsockopt(*MAY_FRAGMENT)
            for host in self.lab.hosts:
                with make_socket(self.client, socket.SOCK_DGRAM, address="::") as asking:
                    asking.sendto(b"?", (host.ip6, NAMES4))
                    client = server.recvfrom(1)[1]
                    for size in (1232, 1233, 1252, 1400, 1500, 2456, 5000, 20000):
                        with self.subTest(host=host.name, size=size):
                            payload = random.Random(size).randbytes(size)
                            server.sendto(payload, client)
                            self.assertEqual(asking.recv(65535), payload)
        self.assertEqual(checksum_errors(self.lab), {})

    def test_datagram_with_df_may_fill_the_tunnel(self):
        self.web4.host.run("ip route flush cache", net=self.web4.netns)
        size = 1450 - 40 - 8  # the tunnel's MTU, less the headers of IPv6 and UDP
        with make_socket(self.web4, socket.SOCK_DGRAM, 53) as server, make_socket(self.client, socket.SOCK_DGRAM, address="::") as asking:
            asking.sendto(b"?", (self.entry.ip6, NAMES4))
            server.sendto(bytes(size), server.recvfrom(1)[1])
            self.assertEqual(asking.recv(65535), bytes(size))

    def test_dig_gets_a_fragmented_answer(self):
        self.narrow()
        texts = [letter * 250 for letter in "abcdefghij"]
        for task, port, listen in ((self.web6, NAMES6, self.web6.address6), (self.web4, NAMES4, self.web4.address)):
            server = task.host.popen(["dnsmasq", "-k", "-C", "/dev/null", "--no-resolv", "--no-hosts", "--pid-file=", "-z", "-a", listen,
                                      "--edns-packet-max=4096", f"--txt-record=long.test,{','.join(texts)}"], net=task.netns)
            self.addCleanup(server.wait)
            self.addCleanup(server.kill)
            dig = ["dig", "+short", "+notcp", "+ignore", "+bufsize=4096", "+time=1", "+tries=1", "-p", port, f"@{VIP}", "long.test", "TXT"]
            wait_for(lambda dig=dig: self.client.run(dig, check=False).stdout.replace('"', "").split() == texts, 30,
                     f"dig's answer from {task.name}")

    def test_affinity_by_prefix(self):
        """Round robin would alternate. The hosts of one /64 are one client at every entry node."""
        sources = [f"{self.client.ip6}:{n}" for n in range(1, 5)]
        self.client.ip_batch(*(f"address add {source}/64 dev eth0 nodad preferred_lft 0" for source in sources))
        names = {self.client.curl(f"http://{endpoint(host.ip6, STICKY)}/", "--interface", source)
                 for source in sources for host in self.lab.hosts}
        self.assertEqual(len(names), 1, names)

    def test_syn_cookies(self):
        for task, port in ((self.guarded6, GUARDED6), (self.guarded4, GUARDED4)):
            for entry in (self.entry, task.host):
                def connects_by_cookie(task=task, port=port, entry=entry):
                    before = reasons(task.host)
                    for _ in range(5):
                        with Http(self.client, entry.ip6, port) as http:
                            self.assertEqual(len(http.get("/small")), 1 << 20)
                    return all(reasons(task.host)[name] > before[name] for name in ("syn_cookie_sent", "syn_cookie_accepted"))
                wait_for(connects_by_cookie, 60, f"a cookie of {task.name} through {entry.name}")

    def test_too_big_for_the_tunnel(self):
        self.client.run("ip -6 route flush cache")
        with make_socket(self.client, socket.SOCK_DGRAM, address="::") as asking:
            asking.connect((self.entry.ip6, NATIVE))
            self.assertEqual(echo_of_long(asking, "x" * 1452), "x" * 1452)
        self.assertIn("mtu 1450", self.client.output(f"ip -6 route get {self.entry.ip6}"))

    def test_a_closed_udp_port_is_reported(self):
        for task, port in ((self.echo6, NATIVE), (self.echo4, TRANSLATED)):
            with self.subTest(task.name), make_socket(self.client, socket.SOCK_DGRAM, address="::") as asking:
                asking.connect((self.entry.ip6, port))
                send_until_answered(asking, "hello")
                task.kill()
                self.addCleanup(task.start)
                with self.assertRaises(ConnectionRefusedError):
                    send_until_answered(asking, "hello")

    def test_connections_outlive_restarts_and_a_new_entry_node(self):
        with Http(self.client, VIP, NATIVE) as native, Http(self.client, VIP, TRANSLATED) as translated:
            before = native.whoami(), translated.whoami()
            self.addCleanup(self.lab.router.run, f"ip -6 route replace {VIP} via {self.entry.ip6}")
            for host in reversed(self.lab.hosts):
                host.kill_daemon()
                self.assertEqual((native.whoami(), translated.whoami()), before)
                self.start(host)
                self.lab.router.run(f"ip -6 route replace {VIP} via {host.ip6}")
                self.assertEqual((native.whoami(), translated.whoami()), before)

    def test_an_unknown_connection_is_reset(self):
        with Http(self.client, VIP, NATIVE) as http:
            http.whoami()
            self.web6.host.run(["nft", "table ip6 mute { chain out { type filter hook output priority 0; drop; }; }"], net=self.web6.netns)
            self.web6.host.run(f"ss -K dst [{self.client.ip6}]", net=self.web6.netns)
            self.web6.host.run("nft delete table ip6 mute", net=self.web6.netns)
            with self.assertRaises(ConnectionResetError):
                http.whoami()

    def test_without_backends_the_entry_node_resets(self):
        """At a virtual IP, which its kernel does not have."""
        with make_socket(self.client, address="::", options=[(socket.IPPROTO_TCP, TCP_REPAIR, 1)]) as forgotten:
            forgotten.connect((VIP, EMPTY))
            forgotten.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 0)
            with self.assertRaises(ConnectionResetError):
                forgotten.sendall(b"hello")
                forgotten.recv(1)

    def test_the_nodes_own_connection_outlives_publishing_its_port(self):
        port, node = 8100, self.lab.host(2)
        with make_socket(self.client, address="::") as listener:
            listener.listen()
            with connect(node, self.client.ip6, listener.getsockname()[1], source_port=port) as own, listener.accept()[0] as peer:
                more = self.lab.service("later", port, 80, [self.web6], families=BOTH)
                self.addCleanup(node.reload, self.mesh)
                node.reload(self.mesh | {"services": [*self.mesh["services"], more]})
                peer.sendall(b"still there")
                self.assertEqual(own.recv(100), b"still there")
                self.assertEqual(self.seen_as(node.ip6, port), self.client.ip6)

    def test_clients_behind_other_interfaces(self):
        """Links with IPv6 alone, with Ethernet and without."""
        node = self.entry
        self.client.run(f"ip link add side type veth peer name side netns {node.network}", only_net=True)
        self.addCleanup(self.client.run, "ip link delete side")
        with TunLink((self.client, node), "bare"):
            for number, link in enumerate(("side", "bare"), 1):
                for machine, host in ((node, 1), (self.client, 2)):
                    machine.run(f"ethtool -K {link} tx off; ip link set {link} up; ip address add fd00:{number}::{host}/64 dev {link} nodad")
            nodes = [self.mesh["nodes"][0] | {"addresses": [node.ip, node.ip6, "fd00:1::1", "fd00:2::1"]}, *self.mesh["nodes"][1:]]
            self.lab.reload(self.mesh | {"nodes": nodes})
            self.addCleanup(self.lab.reload, self.mesh)
            for number in (1, 2):
                self.assertEqual(self.seen_as(f"fd00:{number}::1", NATIVE), f"fd00:{number}::2")
                self.client.curl(f"http://[fd00:{number}::1]:{TRANSLATED}/upload/small", "-f", "-T", self.lab.static / "small")
                with self.assertRaises(ConnectionRefusedError):
                    connect(self.client, f"fd00:{number}::1", EMPTY)
                self.assertTrue(self.client.ping(f"fd00:{number}::1"))

    def test_the_nodes_are_no_routers(self):
        for host in self.lab.hosts:
            wait_for(lambda host=host: host.output("cat /proc/sys/net/ipv6/conf/lo/forwarding") == "1", 10, "route lookups")
            self.assertEqual(host.output(f"cd /proc/sys/net/ipv6/conf; cat all/forwarding {host.uplink}/forwarding "
                                         f"{host.uplink}/accept_ra").split(), ["0", "0", "1"])


if __name__ == "__main__":
    unittest.main()
