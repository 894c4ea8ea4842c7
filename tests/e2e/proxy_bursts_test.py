#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Bursts of clients with the PROXY header, before a real nginx that stalls or sends SYN cookies, on links that poll in batches.

    client1 -- router -- switch --+-- host1
                                  +-- web: nginx with a backlog of 511, at one port with the header and at one without

A veth polls each packet alone, and hands skbs on before XDP frames. Both hide the order in which a NIC sends what XDP and tc give it.
So the node's link defers its polls, and the switch forwards the node's frames for the server by XDP.
"""
import collections
import contextlib
import os
import resource
import signal
import time
import unittest

from arrivals import Arrivals
from dpdk_test import DPDK, needs_dpdk
from support import Http, start_lab, wait_for
from lab import switch, tools
from lab.servers import VIP, VIP6, Farm, service

IS_LONG = bool(os.environ.get("FL_LONG"))
PLAIN, PROXIED = 8080, 8081
CLIENTS, STALL_S, AT_ONCE, WAIT_S = 1500, 2, 1e9, 60
LARGE = 3000
POLL_IN_BATCHES = "set -e; cd /sys/class/net/eth0; echo 2 > napi_defer_hard_irqs; echo 250000 > gro_flush_timeout"
NGINX_CONF = """daemon off; master_process off; user root; pid {data}/nginx.pid; error_log {data}/error.log info; worker_rlimit_nofile 8192;
events {{ worker_connections 4096; }}
http {{
    access_log off; client_body_temp_path {data}/body;
    proxy_temp_path {data}/p; fastcgi_temp_path {data}/f; uwsgi_temp_path {data}/u; scgi_temp_path {data}/s;
    server {{
        listen {0} backlog=511; listen [::]:{0} backlog=511;
        listen {1} backlog=511 proxy_protocol; listen [::]:{1} backlog=511 proxy_protocol;
        location / {{ return 200 "from $proxy_protocol_addr"; }}
    }}
}}
"""
REDIRECT = """
struct xdp_md { unsigned data, data_end; };
static long (*const redirect)(unsigned ifindex, unsigned long long flags) = (void *)23;

__attribute__((section("xdp"))) int forward(struct xdp_md *frame)
{
    const unsigned char *mac = (void *)(long)frame->data;

    if (mac + 6 > (unsigned char *)(long)frame->data_end || mac[0] != 2 || mac[5] != LAST_BYTE)
        return 2; /* XDP_PASS */
    return redirect(PORT, 0);
}
"""


class Bursts:
    arguments = ()

    @classmethod
    def setUpClass(cls):
        resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
        cls.lab = lab = start_lab(cls, hosts=1, routed=True, ipv6=True)
        cls.node, cls.client, farm = lab.host(1), lab.client, Farm(lab)
        cls.web = web = farm.add("web")
        farm.route([cls.node])
        data = web.programs.data
        (data / "nginx.conf").write_text(NGINX_CONF.format(PLAIN, PROXIED, data=data))
        cls.nginx = web.popen([tools.NGINX, "-e", data / "error.log", "-c", data / "nginx.conf"])
        wait_for(lambda: f":{PROXIED} " in web.output("ss -Hltn"), WAIT_S, "nginx listens")
        lab.uplink_arguments = ()
        cls.node.start_daemon({"vips": [VIP, VIP6], "services": [
            service(f"at-{port}-{number}", port, port, [{"address": server}], addresses=[address], proxy_protocol=port == PROXIED)
            for port in (PLAIN, PROXIED) for number, address, server in ((4, VIP, web.ip), (6, VIP6, web.ip6))]}, cls.arguments, timeout=WAIT_S)
        cls.model_nic()
        for address in (VIP, VIP6):  # all neighbours are known before a burst
            with Http(cls.client, address, PLAIN) as http:
                http.get("/")

    @classmethod
    def model_nic(cls):
        bridge, program = cls.lab.switch, cls.lab.static / "redirect.o"
        port = bridge.output(f"cat /sys/class/net/{cls.web.name}/ifindex")
        bridge.run(["clang-19", "-O2", "-target", "bpf", f"-DPORT={port}", f"-DLAST_BYTE={cls.web.ip.split('.')[3]}", "-x", "c", "-c", "-",
                    "-o", program], input=REDIRECT)
        bridge.run(f"ip link set {cls.node.name} xdpdrv obj {program} sec xdp")
        # Linux 6.18 redirects to a veth only if its peer has got GRO while it was up.
        cls.web.run("ethtool -K eth0 gro off && ethtool -K eth0 gro on")
        cls.node.run(POLL_IN_BATCHES)

    def results(self, arrivals, port, padding):
        results = collections.Counter(each.result for each in arrivals.all)
        print(f"{self.id()}, {'with' if port == PROXIED else 'without'} the header, {padding} bytes of padding: {dict(results)}; "
              f"the slowest took {max(each.ended - each.began for each in arrivals.all):.2f} s")
        return results

    def answer(self, address):
        return f"from {self.client.ip6 if address == VIP6 else self.client.ip}"

    def throttle(self, rate):
        self.lab.router.run(f"tc qdisc replace dev {self.client.name} root handle 1: tbf rate {rate} burst 1600 limit 4000000")

    def first_syns_only(self):
        """
        If Linux has answered a SYN with a cookie, it may give its repetition another number. It then cannot complete the handshake,
        with or without the header. A client repeats its SYN if the router holds the cookie back for a second, as on a busy machine.
        """
        syn = 'iifname "router" tcp flags == syn'
        return switch.filtering(self.lab, ["set seen { type inet_service; flags dynamic; }"],
                                [f"{syn} tcp sport @seen drop", f"{syn} add @seen {{ tcp sport }}"])

    @contextlib.contextmanager
    def stalled_nginx(self):
        self.nginx.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.nginx.send_signal(signal.SIGCONT)

    def stall(self, address, port, padding):
        """The lab has no round trip time, so the router holds the SYN-ACKs back until all SYNs are out."""
        before = self.web.snmp()
        self.throttle("32kbit")
        with contextlib.ExitStack() as clients, self.stalled_nginx(), self.first_syns_only():
            arrivals = clients.enter_context(Arrivals(self.client, address, port, AT_ONCE, CLIENTS, padding))
            wait_for(lambda: len(arrivals.all) == CLIENTS, WAIT_S, "all clients have sent a SYN")
            self.throttle("20mbit")
            time.sleep(STALL_S)
        for counter in ("TcpExtListenOverflows", "TcpExtSyncookiesSent"):
            self.assertGreater(self.web.snmp(counter), before[counter], counter)
        return self.results(arrivals, port, padding)

    def check_stall(self, padding):
        self.addCleanup(self.lab.router.run, f"tc qdisc delete dev {self.client.name} root")
        for address in (VIP, VIP6) if IS_LONG else (VIP,):
            with self.subTest(address):
                self.stall(address, PLAIN, padding)  # only for its figures: Linux itself may reset a long request after a cookie
                self.assertEqual(self.stall(address, PROXIED, padding), {self.answer(address): CLIENTS})

    def test_nginx_stalls(self):
        self.check_stall(0)

    def test_nginx_stalls_before_long_requests(self):
        self.check_stall(LARGE)

    def test_cookies(self):
        self.web.run("sysctl -qw net.ipv4.tcp_syncookies=2")
        self.addCleanup(self.web.run, "sysctl -qw net.ipv4.tcp_syncookies=1")
        for address in (VIP, VIP6):
            for padding in (0, LARGE):
                with self.subTest(address, padding=padding):
                    cookies = self.web.snmp("TcpExtSyncookiesRecv")
                    with Arrivals(self.client, address, PROXIED, 1000, 200, padding) as arrivals:
                        pass
                    self.assertEqual(self.results(arrivals, PROXIED, padding), {self.answer(address): 200})
                    self.assertGreaterEqual(self.web.snmp("TcpExtSyncookiesRecv"), cookies + 200)


class XdpTest(Bursts, unittest.TestCase):
    arguments = ("--uplink-mode", "xdp")


class TcTest(Bursts, unittest.TestCase):
    arguments = ("--uplink-mode", "tc")


@needs_dpdk
class DpdkTest(Bursts, unittest.TestCase):
    arguments = DPDK


if __name__ == "__main__":
    unittest.main()
