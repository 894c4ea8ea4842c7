#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
`fairlead doctor` finds faults that the test makes, and the cures that it prints remove them.

    client --- switch --- host1 (doctor, a task)
                  `------ host2
"""
import json
import sys
import unittest

from support import BUILD, WEB, start_lab, wait_for


class DoctorTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2)
        lab.uplink_arguments = ("--uplink-mode", "xdp")
        cls.host, cls.peer = lab.hosts
        cls.host.daemon.starter = ("env", "FAIRLEAD_SELF_TEST=on")
        cls.mesh = lab.mesh([lab.service("web", WEB, 80, [cls.host.task("web1")])])
        lab.start_daemons(cls.mesh)

    def doctor(self):
        """{check: finding}, the worst of each check."""
        report = json.loads(self.host.fairlead("doctor", "--json", check=False, timeout=120))
        order = ("ok", "warning", "fault")
        return {found["check"]: found for found in sorted(report["findings"], key=lambda f: order.index(f["level"]))}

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

    def test_1_a_healthy_node(self):
        wait_for(lambda: self.shown()["self_test"]["result"] == "passed", 60, "the daemon has tested itself")
        self.assertEqual([self.shown()[key] for key in ("mode", "nic_driver", "reason")], ["xdp", "veth", None])
        said = wait_for(self.succeeds, 60, "the peer answers probes")
        self.assertRegex(said, r"ok +self-test .*\nok +mode +xdp on ")
        self.assertRegex(said, r"ok +peers +full-size packets reach 1 of 1 ")
        self.assertRegex(said, r"\n0 faults, ")

    def test_2_faults_and_their_cures(self):
        host, uplink = self.host, self.host.uplink
        self.lab.switch.run(f"ip link set {self.peer.name} mtu 1400")
        host.run(f"set -e; echo 0 > /proc/sys/net/ipv4/conf/{uplink}/forwarding\n"
                 f"tc filter add dev {uplink} ingress pref 7 protocol ip u32 match ip dport 9 0xffff flowid 1:1\n"
                 "nft 'add table inet filter; add chain inet filter output { type filter hook output priority 0; };"
                 "add rule inet filter output udp dport 4789 drop'")
        found = self.doctor()
        self.assertRegex(found["path-mtu"]["message"], r"host2 .* carries 140[04] bytes and the tunnel sends 1500")
        for check, level in (("path-mtu", "fault"), ("forwarding", "fault"), ("tc-filters", "warning"),
                             ("tunnel", "warning")):
            self.assertEqual(found[check]["level"], level)
            host.run(found[check]["cure"])
        cured = wait_for(self.without_faults, 60, "the daemon follows the route's MTU")
        self.assertEqual({"forwarding", "tc-filters", "tunnel"} & set(cured), set())

    def test_3_a_silent_peer_and_no_daemon(self):
        host = self.host
        self.peer.kill_daemon()
        self.peer.fairlead("detach")
        found = wait_for(lambda: self.doctor().get("tunnel"), 60, "the probes have missed the peer")
        self.assertRegex(found["message"], "host2 .* answers ping but no tunnel probe")
        host.kill_daemon()
        host.run(f"tc qdisc del dev {host.uplink} clsact")
        done = self.text()
        self.assertRegex(done.stdout, "fault +mode +Fairlead's tc filter is missing")
        self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    sys.exit(unittest.main())
