#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The commands, the metrics and the load generators on real IPv6 traffic.

    client1 ---+--- host1: no task
               `--- host2: web6 and echo listen in both families, web4 on IPv4 alone
"""
import json
import re
import signal
import unittest

from support import BUILD, Http, checksum_errors, start_lab, wait_for
from lab.machine import endpoint, twin

BOTH = ["ipv4", "ipv6"]
NATIVE, TRANSLATED, ONLY6 = range(8001, 8004)
METRICS, PAGE = 9323, 9324
LOOKUPS = "/proc/sys/net/ipv6/conf/lo/forwarding"
EAL = "--no-huge -m 128 --no-pci --no-telemetry --log-level lib.eal:error"


class Ipv6ViewsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = lab = start_lab(cls, hosts=2, ipv6=True)
        cls.client, (cls.entry, cls.host) = lab.client, lab.hosts
        web6, web4 = cls.host.task("web6"), cls.host.task("web4", ipv6="unused")
        lab.start_daemons(lab.mesh([
            lab.service("native", NATIVE, 80, [web6], families=BOTH),
            lab.service("translated", TRANSLATED, 80, [web4], families=BOTH),
            lab.service("only6", ONLY6, 80, [cls.host.task("echo", "udpecho")], "udp", families=["ipv6"])]),
            ["--metrics-addr", f"[::]:{METRICS}", "--page-addr", f"[::1]:{PAGE}"])

    def test_each_service_is_listed_once(self):
        listed = json.loads(self.entry.fairlead("services", "--json"))
        self.assertEqual([(row["name"], row["protocol"], row["families"]) for row in listed],
                         [("native", "tcp", BOTH), ("translated", "tcp", BOTH), ("only6", "udp", ["ipv6"])])

    def test_flows_and_trace_name_the_address_in_the_tasks_log(self):
        for port, family in ((NATIVE, "IPv6"), (TRANSLATED, "translated to IPv4")):
            with self.subTest(family), Http(self.client, self.entry.ip6, port) as http:
                logged, client_port = http.whoami()[1].rsplit(":", 1)
                client = endpoint(self.client.ip6, client_port)
                flows = json.loads(self.host.fairlead("flows", "--json"))
                self.assertIn((client, endpoint(self.entry.ip6, port), None if port == NATIVE else logged),
                              [(flow["client"], flow["published"], flow["pseudo_address"]) for flow in flows])
                self.assertIn(f"family: {family}; the task sees {logged}\n",
                              self.host.fairlead("trace", "--src", endpoint(self.client.ip6, 1), "--dst", f"host2:{port}"))

    def test_watch(self):
        def printed():
            with Http(self.client, self.entry.ip6, NATIVE) as http:
                http.whoami()
            return re.search(rf"\[{self.client.ip6}\]:\d+ +-> \[{self.entry.ip6}\]:{NATIVE} .* entry_remote", log.read_text())
        log = self.lab.dir / "watch"
        with log.open("w") as out:
            watching = self.entry.popen([BUILD / "agent/cli/fairlead", "watch"], stdout=out)
        self.addCleanup(watching.wait, 30)
        self.addCleanup(watching.terminate)
        wait_for(printed, 30, "a sample of the client's")

    def test_metrics_and_the_page_listen_on_ipv6(self):
        def counted(address):
            page = self.client.output(["curl", "-fsg", f"http://{endpoint(address, METRICS)}/metrics"])
            return all(re.search(rf"^{series} [1-9]", page, re.M) for series in (
                "fairlead_ipv6_open_connections", r'fairlead_ipv6_packets_total\{verdict="tunnel_deliver"\}'))
        with Http(self.client, self.entry.ip6, NATIVE) as http:
            http.whoami()
            for address in (self.host.ip6, self.host.ip):
                wait_for(lambda address=address: counted(address), 20, "the connection is counted")
        self.assertIn("<html", self.host.output(["curl", "-fsg", f"http://[::1]:{PAGE}/"]))

    def test_doctor(self):
        self.entry.daemon.process.send_signal(signal.SIGSTOP)  # it would repair the sysctl
        self.addCleanup(self.entry.daemon.process.send_signal, signal.SIGCONT)
        self.entry.run(f"ip -6 route replace default via {self.client.ip6}; echo 0 > {LOOKUPS}")
        self.addCleanup(self.entry.run, f"echo 1 > {LOOKUPS}")
        findings = json.loads(self.entry.fairlead("doctor", "--json", check=False))["findings"]
        self.assertEqual([finding["cure"] for finding in findings if finding["check"].startswith("ipv6")],
                         ["systemctl restart fairleadd"])

    def test_load(self):
        def answered():
            self.client.run([BUILD / "perf/fairlead-bench", "load", "--target", endpoint(self.entry.ip6, NATIVE), "--rounds", 1,
                             "--mode", "requests", "--seconds", 0.1, "--connections", 2, "--json", report], check=False)
            return json.loads(report.read_text())[0]["answered"]
        report = self.lab.dir / "load.json"
        wait_for(answered, 30, "an answer")

    @unittest.skipUnless((BUILD / "perf/fairlead-bench-dpdk").exists(), "built without DPDK")
    def test_pktgen(self):
        report = self.client.output([
            BUILD / "perf/fairlead-bench", "pktgen", "--device", "net_af_packet0,iface=eth0", "--eal", EAL,
            "--mac", self.entry.output("cat /sys/class/net/eth0/address"), "--to", endpoint(self.entry.ip6, ONLY6),
            "--from", twin("10.99.0.200") + "/126", "--count", 200, "--window", 8, "--seconds", 50])
        self.assertRegex(report, r"came back +200 ")
        self.assertEqual(checksum_errors(self.lab), {})


if __name__ == "__main__":
    unittest.main()
