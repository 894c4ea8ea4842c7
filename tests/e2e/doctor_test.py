#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
`fairlead doctor` finds faults that the test makes, and the cures that it prints remove them.

    client --- switch --- host1 (doctor, a task)
                  `------ host2
"""
import contextlib
import json
import socket
import sys
import threading
import unittest

from support import BUILD, ECHO, WEB, Http, make_socket, start_lab, wait_for, wait_peers_answer

# Classic BPF: drop (2) what has the echo task's port, and leave the rest to the next filter (-1).
DROP_ECHO = f"4,40 0 0 36,21 0 1 {ECHO},6 0 0 2,6 0 0 4294967295"


class DoctorTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2)
        lab.uplink_arguments = ("--uplink-mode", "xdp")
        cls.host, cls.peer = lab.hosts
        cls.host.daemon.starter = ("env", "FAIRLEAD_SELF_TEST=on")
        cls.mesh = lab.mesh([lab.service("web", WEB, 80, [cls.host.task("web1")]),
                             lab.service("echo", ECHO, ECHO, [cls.host.task("echo1", "udpecho", port=ECHO)],
                                         protocol="udp")])
        lab.blob("file", 1)
        lab.start_daemons(cls.mesh)
        wait_peers_answer(lab)

    def doctor(self):
        """{check: finding}, the worst of each check."""
        report = json.loads(self.host.fairlead("doctor", "--json", check=False, timeout=120))
        order = ("ok", "warning", "fault")
        return {found["check"]: found for found in sorted(report["findings"], key=lambda f: order.index(f["level"]))}

    @contextlib.contextmanager
    def traffic(self):
        """A datagram for the local task every 10 ms."""
        done = threading.Event()

        def send():
            with make_socket(self.lab.client, socket.SOCK_DGRAM) as sender:
                while not done.wait(0.01):
                    sender.sendto(b"x", (self.host.ip, ECHO))
        thread = threading.Thread(target=send)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def text(self):
        return self.host.run([BUILD / "agent/cli/fairlead", "doctor"], check=False, timeout=120)

    def succeeds(self):
        done = self.text()
        return done.returncode == 0 and done.stdout

    def without_faults(self):
        found = self.doctor()
        return all(finding["level"] != "fault" for finding in found.values()) and found

    def shown(self):
        return json.loads(self.host.fairlead("dataplane", "show", "--json"))

    def counters_agree(self):
        delivered = json.loads(self.host.fairlead("counters", "--json"))["entry_local"]
        return delivered - 10 < self.shown()["behind_xdp"]["taken_over"] <= delivered and delivered > 500

    def test_1_a_healthy_node(self):
        wait_for(lambda: self.shown()["self_test"]["result"] == "passed", 60, "the daemon has tested itself")
        self.assertEqual([self.shown()[key] for key in ("mode", "nic_driver", "reason")], ["xdp", "veth", None])
        with Http(self.lab.client, self.host.ip) as http:
            http.put("/upload/file", self.lab.static / "file")
        wait_for(self.counters_agree, 20, "tc has counted each segment that GRO merged")
        with self.traffic():
            said = wait_for(self.succeeds, 60, "the peer answers probes")
        self.assertRegex(said, r"ok +traffic +\d+ packets reached local tasks")
        self.assertRegex(said, r"ok +self-test .*\nok +mode +xdp on ")
        self.assertRegex(said, r"ok +peers +full-size packets reach 1 of 1 ")
        self.assertRegex(said, r"\n0 faults, ")

    def test_2_faults_and_their_cures(self):
        host, uplink = self.host, self.host.uplink
        self.lab.switch.run(f"ip link set {self.peer.name} mtu 1400")
        host.run(f"set -e; tc filter add dev {uplink} ingress pref 7 protocol ip bpf da bytecode '{DROP_ECHO}'\n"
                 "nft 'add table inet filter; add chain inet filter output { type filter hook output priority 0; };"
                 "add rule inet filter output udp dport 4789 drop'")
        with self.traffic():
            found = self.doctor()
        self.assertRegex(found["traffic"]["message"], "were lost between XDP and tc")
        self.assertRegex(found["path-mtu"]["message"], r"host2 .* carries 140[04] bytes and the tunnel sends 1500")
        for check, level in (("path-mtu", "fault"), ("tc-filters", "warning"), ("tunnel", "warning")):
            self.assertEqual(found[check]["level"], level)
            host.run(found[check]["cure"])
        cured = wait_for(self.without_faults, 60, "the daemon follows the route's MTU")
        self.assertEqual({"tc-filters", "tunnel"} & set(cured), set())

    def test_3_a_silent_peer_and_no_daemon(self):
        host = self.host
        self.peer.kill_daemon()
        self.peer.fairlead("detach")
        found = wait_for(lambda: self.doctor().get("tunnel"), 60, "the probes have missed the peer")
        self.assertRegex(found["message"], "host2 .* answers ping but no tunnel probe")
        host.kill_daemon()
        host.run(f"echo 0 > /proc/sys/net/ipv4/conf/{host.uplink}/forwarding")  # a daemon would repair it within a second
        found = self.doctor()["forwarding"]
        self.assertEqual(found["level"], "fault")
        host.run(found["cure"])
        self.assertNotIn("forwarding", self.doctor())
        host.run(f"tc qdisc del dev {host.uplink} clsact")
        done = self.text()
        self.assertRegex(done.stdout, "fault +mode +Fairlead's tc filter is missing")
        self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    sys.exit(unittest.main())
