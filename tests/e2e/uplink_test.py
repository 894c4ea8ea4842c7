#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Uplinks as machines have them: a second card, one that is made anew, one that becomes a port of a bridge, more
addresses than fit into the config.

      client1 172.31.7.2 ------- 172.31.7.1 eth1
         | eth0 10.99.0.101           host1            host2
         |                              | 10.99.0.1      | 10.99.0.2
    -----+------------------------------+----------------+-----  switch
"""
import re
import sys
import unittest

from support import ECHO, WEB, Http, ask_udp, start_lab, wait_for, wait_peers_answer
from lab.tun import TunLink

OWN, PEER = "172.31.7.1", "172.31.7.2"
MORE = [f"10.99.0.{n}" for n in range(30, 50)]


class UplinkCase(unittest.TestCase):
    """The lab of the picture, with one task on each host."""
    mode = "xdp"

    @classmethod
    def setUpClass(cls):
        if cls is UplinkCase:
            raise unittest.SkipTest("the classes below have a mode")
        cls.lab = lab = start_lab(cls, hosts=2)
        lab.uplink_arguments = ("--uplink-mode", cls.mode)
        cls.host, cls.client = lab.host(1), lab.client
        cls.webs = [host.task(f"web{host.number}") for host in lab.hosts]
        cls.echoes = [host.task(f"echo{host.number}", "udpecho", port=ECHO) for host in lab.hosts]
        cls.digest = lab.blob("file", 4)
        cls.client.run(f"set -e; ip link add eth1 type veth peer name eth1 netns /proc/{cls.host.spaces.pid}/ns/net\n"
                       f"ip address add {PEER}/24 dev eth1; ip link set eth1 up", only_net=True)
        cls.host.run(f"ip address add {OWN}/24 dev eth1; ip link set eth1 up")
        for address in MORE:
            cls.host.run(f"ip address add {address}/24 dev eth0")
        cls.mesh = lab.mesh([lab.service("web", WEB, 80, cls.webs),
                             lab.service("echo", ECHO, ECHO, cls.echoes, protocol="udp"),
                             lab.service("nobody", 9, 9, [], protocol="udp")])
        cls.start()

    @classmethod
    def start(cls):
        cls.mesh["nodes"][0]["addresses"] = [cls.host.ip, OWN, *MORE]
        cls.lab.start_daemons(cls.mesh)

    def whoami(self, address):
        """(task, the client as it sees it) of one connection; nothing while none is answered."""
        try:
            return Http(self.client, address).whoami()
        except OSError:
            return None

    def assert_answers(self, address, source):
        """Both tasks do, they see the client's own address, and what is big arrives whole."""
        answers = [wait_for(lambda: self.whoami(address), 20, f"{address} answers") for _ in range(30)]
        self.assertEqual({name for name, _ in answers}, {"web1", "web2"})
        self.assertEqual({client.split(":")[0] for _, client in answers}, {source})
        for _ in range(6):  # both tasks, most likely
            http = Http(self.client, address)
            self.assertEqual(http.digest("/file"), self.digest)
            http.put("/upload/big", self.lab.static / "file")
        self.assertIn(ask_udp(self.client, address)[0][0], ("echo1", "echo2"))


class Cases:
    def test_a_second_card_answers(self):
        self.assert_answers(OWN, PEER)
        self.assertIn("eth1", self.host.daemon.log())

    def test_every_address_answers(self):
        for address in MORE:
            self.assertIn(wait_for(lambda at=address: self.whoami(at), 20, address)[0], ("web1", "web2"))
        self.assertIn("verdict", self.host.fairlead("trace", "--src=1.2.3.4:5", f"--dst={MORE[-1]}:{WEB}"))

    def test_uplink_is_made_anew(self):
        """As `ifdown bond0; ifup bond0` does, while the daemon runs."""
        self.host.run("ip link delete eth0")
        self.lab._plug(self.host)
        self.assert_answers(self.host.ip, self.client.ip)

    def test_uplink_is_made_anew_and_cannot_be_used_yet(self):
        """What was refused is tried again when it is in order."""
        host, since = self.host, len(self.host.daemon.log())
        host.run("ip link delete eth0")
        self.lab.mtu = 600
        try:
            self.lab._plug(host)
            wait_for(lambda: "MTU of 600" in host.daemon.log(since), 20, "the daemon says what is wrong")
        finally:
            self.lab.mtu = 1500
            self.lab.switch.run(f"ip link set {host.name} mtu 1500")
            host.run("ip link set eth0 mtu 1500")
        self.assert_answers(host.ip, self.client.ip)

    def test_uplink_becomes_a_port_of_a_bridge(self):
        """And a card by itself again."""
        host = self.host
        host.run("set -e; ip link add br0 address $(cat /sys/class/net/eth0/address) type bridge stp_state 0 forward_delay 0\n"
                 f"ip address flush dev eth0; ip link set eth0 master br0; ip link set br0 up; ip address add {host.ip}/24 dev br0")
        try:
            self.assert_answers(host.ip, self.client.ip)
            self.wait_for_uplink("br0", "tc")
            self.assertEqual(self.programs("eth0"), [])
            self.assert_answers(host.ip, self.client.ip)
        finally:
            host.run(f"ip link delete br0; ip address add {host.ip}/24 dev eth0")
        self.assert_answers(host.ip, self.client.ip)
        self.wait_for_uplink("eth0", self.mode)

    def wait_for_uplink(self, interface, mode):
        """Answers do not show it: the programs on the former uplink forward until the daemon has moved them."""
        wait_for(lambda: re.search(rf"uplink +{interface}, {mode}", self.host.fairlead("dataplane", "show")), 20,
                 f"the uplink is {interface}, in {mode}")

    def programs(self, interface):
        """Our programs on an interface of the host."""
        said = self.host.output(f"ip link show dev {interface}; tc filter show dev {interface} ingress")
        return [word for word in ("prog/xdp", "fl_uplink") if word in said]

    def test_detach_takes_off_all(self):
        self.assertEqual(self.programs("eth1"), ["fl_uplink"])
        self.host.kill_daemon()
        self.host.fairlead("detach")
        self.assertEqual((self.programs("eth0"), self.programs("eth1")), ([], []))
        self.host.start_daemon(self.mesh)
        self.assert_answers(self.host.ip, self.client.ip)


class XdpTest(Cases, UplinkCase):
    mode = "xdp"


class TcTest(Cases, UplinkCase):
    mode = "tc"


class VpnTest(UplinkCase):
    """The nodes reach each other by a VPN alone; clients come by that and by a card."""
    vpn = ("10.8.0.1", "10.8.0.2", "10.8.0.101")

    @classmethod
    def start(cls):
        machines = (*cls.lab.hosts, cls.client)
        cls.enterClassContext(TunLink(machines, "tun0", cls.vpn))
        for machine, address in zip(machines, cls.vpn):
            machine.run(f"ip address add {address}/24 dev tun0; ip link set tun0 mtu 1500 up")
        for node, address in zip(cls.mesh["nodes"], cls.vpn):
            node["addresses"] = [address, node["vtep"]]
            node["vtep"] = address
        cls.lab.uplink_arguments = ("--uplink", "tun0")
        cls.lab.start_daemons(cls.mesh)
        wait_peers_answer(cls.lab)

    def test_through_the_vpn(self):
        self.assertIn("tc on tun0 (a link without Ethernet)", self.host.daemon.log())
        self.assert_answers(self.vpn[0], self.vpn[2])

    def test_by_the_card(self):
        self.assert_answers(self.host.ip, self.client.ip)

    def test_nobody_there(self):
        """The error comes back by a link without Ethernet, too."""
        with self.assertRaises(ConnectionRefusedError):
            ask_udp(self.client, self.vpn[0], port=9)


class ModeTest(unittest.TestCase):
    """What is chosen for a card, and what is refused."""

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=1, clients=0)
        cls.host = cls.lab.host(1)
        cls.host.run("ip link add br0 type bridge; ip link set br0 up; ip address add 10.5.0.1/24 dev br0")

    def start(self, uplink, *arguments):
        self.lab.uplink_arguments = ("--uplink", uplink, *arguments)
        since = len(self.host.daemon.log())
        try:
            self.host.start_daemon(self.lab.mesh())
        finally:
            self.host.kill_daemon()
        return self.host.daemon.log(since)

    def test_choice(self):
        for mode in ("auto", "xdp"):
            self.assertIn("tc on br0 (bridge has no native XDP)", self.start("br0", "--uplink-mode", mode))
        self.assertIn("tc on eth0 (veth hands on big frames", self.start("eth0"))
        self.assertIn("tc on eth0 (as it was told)", self.start("eth0", "--uplink-mode", "tc"))
        self.assertIn("xdp on eth0", self.start("eth0", "--uplink-mode", "xdp"))
        self.assertIn("tc on eth0", self.start("eth0"))  # and the XDP program is gone again
        self.assertNotIn("xdp", self.host.output("ip link show dev eth0"))

    def test_unknown_mode(self):
        with self.assertRaisesRegex(RuntimeError, "--uplink-mode fast: auto, xdp and tc are known"):
            self.start("eth0", "--uplink-mode", "fast")


if __name__ == "__main__":
    sys.exit(unittest.main())
