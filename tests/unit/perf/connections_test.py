#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`fairlead-bench connections` at small rates. connections_test.py FAIRLEAD-BENCH FAULTY.o [FAIRLEAD-BENCH-DPDK]"""
import json
import os
import subprocess
import sys
import tempfile
import unittest

BENCH, FAULTY, *DPDK = sys.argv[1:]
SMALL = ("--rate", "100", "--warm", "1", "--rounds", "1", "--flows", "4096", "--open", "300", "--peer-flows", "0")
ROUND = 107  # exchanges in a tick
TWO = "+two" if len(os.sched_getaffinity(0)) > 1 else ""
#   generator: clients --- left   a router in the same namespace   right --- servers :generator
ROUTER = """set -e
echo 1 > /proc/sys/net/ipv4/ip_forward
ip link set lo up
plug() {
    ip link add $2 address 02:00:00:00:01:0$3 type veth peer $1
    ip link set $1 up
    ip link set $2 up
    ip neighbour add 10.99.$3.254 lladdr 02:00:00:00:00:02 dev $2
    ip route add $4 via 10.99.$3.254 dev $2 onlink
}
plug clients left 1 198.18.0.0/16
plug servers right 2 192.0.2.0/24
while ip link show type veth | grep state | grep -qv 'state UP'; do sleep 0.05; done
exec "$@"
"""


def measure(*options, before=()):
    """The finished process, and its sides by "case/side"."""
    with tempfile.NamedTemporaryFile("r") as file:
        done = subprocess.run([*before, BENCH, "connections", *SMALL, "--json", file.name, *options], capture_output=True, text=True, timeout=250)
        cases = json.loads(file.read() or "{}").get("cases", [])
    return done, {f"{case['name']}/{side['name']}": side for case in cases for side in case["sides"]}


@unittest.skipIf(os.geteuid(), "BPF programs need root")
class ConnectionsTest(unittest.TestCase):
    def packets(self, *options, before=()):
        """Of each side, in a run without any loss."""
        done, self.sides = measure(*options, before=before)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        for side in self.sides.values():
            self.assertEqual((side["with_warm_up"]["lost_syns"], side["with_warm_up"]["refused_syns"]), (0, 0), done.stdout)
        return {name: side["measured"]["packets"] for name, side in self.sides.items()}

    def test_families_in_a_cluster(self):
        side = f"xdp+cluster{TWO}"
        self.assertEqual(self.packets("--only", "short_ipv6", "--sides", side),
                         {f"short_ipv6/{side}": 10 * ROUND, f"short_ipv6/{side}+ipv6": 10 * ROUND})
        for found in self.sides.values():
            self.assertLess(found["passed_to_tc"], ROUND)

    def test_tunnel_carries_only_the_clients_packets(self):
        self.assertEqual(self.packets("--only", "short_ipip", "--sides", "tc"), {"short_ipip/tc": 5 * ROUND})

    def test_time_is_simulated(self):
        """Flows that talk outlive their timeout of three hours only if the programs stamp them by the sweep's clock."""
        sides = ["tc", "dpdk"] if DPDK else ["tc"]
        found = self.packets("--only", "open", "--sides", ",".join(sides), "--open", "2", "--rate", "1", "--rounds", "3000")
        self.assertEqual(list(found.values()), [3000 * 5 * 3] * len(sides))

    def test_faults_of_a_peer(self):
        peer = ("--sides", "peer", "--peer", FAULTY, "--peer-program")
        self.assertEqual(self.packets("--only", "short_2,first", *peer, "routes"), {"short_2/peer": 10 * ROUND, "first/peer": 600})
        for program, count, words in (("drops_syns", "lost_syns", "no SYN has reached a server"),
                                      ("drops_fins", "lost", '"reply" was not forwarded'),
                                      ("keeps_macs", "lost", '"reply" was not forwarded'),
                                      ("corrupts", "wrong", "a wrong TCP checksum")):
            with self.subTest(program):
                done, sides = measure("--only", "short_2", *peer, program)
                self.assertEqual(done.returncode, 1)
                self.assertIn(words, done.stderr)
                self.assertEqual(sides["short_2/peer"]["measured"][count], ROUND)

    def test_two_interfaces(self):
        router, clients = ("unshare", "--net", "sh", "-c", ROUTER, "sh"), "router,clients,02:00:00:00:01:01"
        self.assertEqual(self.packets("--link", f"{clients},servers,02:00:00:00:01:02", before=router), {"short/router": 10 * ROUND})
        for link, words in (clients, "no SYN has reached a server"), (f"{clients},absent,2:0:0:0:1:2", "interface absent: No such device"):
            done, _ = measure("--link", link, before=router)
            self.assertEqual(done.returncode, 1)
            self.assertIn(words, done.stderr)

    def test_versus(self):
        command = [BENCH, "versus", BENCH, BENCH, "--connections", "--starts", "2", "--least", "1e9", *SMALL,
                   "--only", "short_2", "--sides", "peer", "--peer", FAULTY, "--peer-program"]
        self.assertRegex(subprocess.check_output([*command, "routes"], text=True), r"short_2/peer +-?\d")
        self.assertEqual(subprocess.run([*command, "corrupts"], capture_output=True).returncode, 2)

    def test_bad_options(self):
        for options, words in (("--only none", 'no case "none"'), ("--sides ipvs", 'no side "ipvs"'), ("--sides peer", "with --peer"),
                               ("--sides xdp+three", "takes +two"), ("--servers 251", "from 1 to 250"), ("--link a,b", "give NAME,"),
                               ("--sides dpdk --only hot_ipv6", "needs the side xdp or tc"), ("--address web", "IPv4 or IPv6")):
            done, _ = measure(*options.split())
            self.assertEqual(done.returncode, 2, options)
            self.assertIn(words, done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
