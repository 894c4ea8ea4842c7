#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
examples/keepalived-pair with real keepalived. The lab's router stands in for a cloud: only its route brings the address to a
node, an HTTP request moves that route, and the switch carries no multicast.
"""
import http.server
import threading
import unittest

from network_examples import SERVERS, RoutedExample, Visitors
from support import wait_for
from lab.namespace import inside
from lab.reader import PATIENCE_S

ADDRESS = "192.0.2.80"
API = ("10.99.0.254", 8080)
MAINTENANCE = "Take the master out for maintenance"
# What the README leaves to its reader, and a journal.
PROVIDE = f"""set -e
echo '#!/bin/sh
exec curl -sSf --noproxy "*" -X PUT "http://{API[0]}:{API[1]}/$1"' > /etc/keepalived/move-route
echo '#!/bin/sh
echo "$*" >> /run/journal' > /usr/local/bin/logger
chmod 755 /etc/keepalived/move-route /usr/local/bin/logger"""
# keepalived reports that it is ready only to a real systemd.
AWAIT_NO_REPORT = """set -e
mkdir /etc/systemd/system/keepalived.service.d
printf '[Service]\\nType=\\nType=simple\\n' > /etc/systemd/system/keepalived.service.d/lab.conf"""
DROP_VRRP = "nft 'table ip split { chain in { type filter hook input priority 0; ip protocol 112 drop; }; }'"


class MoveRoute(http.server.BaseHTTPRequestHandler):
    def do_PUT(self):
        if self.server.is_down:
            self.server.refusals += 1
            self.send_error(503)
            return
        self.server.router.run(["ip", "route", "replace", self.path.lstrip("/"), "via", self.client_address[0]])
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class KeepalivedPairTest(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(RoutedExample("keepalived-pair", hosts=2, servers=2))
        self.router = self.site.lab.router
        self.provider = self.enterContext(inside(self.router.network, lambda: http.server.HTTPServer(API, MoveRoute)))
        self.provider.router, self.provider.is_down, self.provider.refusals = self.router, False, 0
        threading.Thread(target=self.provider.serve_forever, daemon=True).start()
        self.addCleanup(self.provider.shutdown)
        # It notes gratuitous ARP, so that the test can see some arrive in vain. Like a cloud's, it sends no redirects.
        self.router.run("cd /proc/sys/net/ipv4/conf; echo 1 > eth0/arp_accept; echo 0 | tee */send_redirects")
        for host in self.site.hosts:
            host.run(PROVIDE)
            host.run(AWAIT_NO_REPORT)
            self.site.lab.switch.run(f"bridge link set dev {host.name} mcast_flood off")

    def masters(self):
        return [host for host in self.site.hosts if host.output(f"ip address show to {ADDRESS}")]

    def is_routed_to(self, host):
        return f"via {host.ip} " in self.router.output(f"ip route show {ADDRESS}")

    def wait_master(self, host):
        wait_for(lambda: self.masters() == [host] and self.is_routed_to(host), PATIENCE_S, f"{host.name} alone has address and route")

    def wait_survivable(self, host):
        wait_for(lambda: "would survive" in host.fairlead("doctor", check=False), PATIENCE_S, f"{host.name} has a successor")

    def start(self):
        site, first = self.site, self.site.lab.host(1)
        site.run("Set up the servers")
        site.start_fairlead("Start Fairlead")
        site.run("Start keepalived")
        self.wait_master(first)
        self.assertIn(ADDRESS, site.run("Start keepalived"))
        site.wait_both_answer(ADDRESS)
        self.wait_survivable(first)
        self.assertRegex(site.run("Start keepalived"), r"^(server[12]\n){4}$")
        self.assertIn("would survive", site.run("Start keepalived"))
        self.assertIn(f"the route to {ADDRESS} leads to this node", first.output("cat /run/journal"))
        self.assertEqual(site.logged_clients(), {ADDRESS})

    def check_maintenance(self, master, backup):
        """The provider is slow, and the former master serves meanwhile, new clients from its own address."""
        with Visitors(self.site, ADDRESS):
            with Visitors(self.site, ADDRESS):
                self.provider.is_down = True
                self.site.run(MAINTENANCE)
                wait_for(lambda: self.masters() == [backup], PATIENCE_S, "the backup takes over")
            self.assertEqual(self.site.answers(ADDRESS), SERVERS)
            with Visitors(self.site, ADDRESS):
                self.assertTrue(self.is_routed_to(master))
                self.provider.is_down = False
                self.wait_master(backup)
        self.assertEqual(self.site.logged_clients(), {ADDRESS, master.ip})
        self.site.run(MAINTENANCE)

    def check_split(self, stronger, weaker):
        """The weaker node's claim is the later one, so the route is wrong when that node steps down."""
        self.assertEqual(self.masters(), [stronger])
        with Visitors(self.site, ADDRESS):
            for host in stronger, weaker:
                host.run(DROP_VRRP)
            wait_for(lambda: len(self.masters()) == 2 and self.is_routed_to(weaker), PATIENCE_S, "both are master")
            for host in stronger, weaker:
                host.run("nft delete table ip split")
            self.wait_master(stronger)

    def check_daemon(self, master, backup):
        with Visitors(self.site, ADDRESS):
            claims = backup.output("cat /run/journal")
            self.site.shell(master, "systemctl restart fairlead-balancer", "a restart")
            self.assertEqual((self.masters(), backup.output("cat /run/journal")), ([master], claims))
            self.site.shell(master, "systemctl stop fairlead-balancer", "a stop")
            self.wait_master(backup)
        self.site.shell(master, "systemctl start fairlead-balancer", "a start")

    def check_power_loss(self, master, backup):
        """The provider fails at first. Gratuitous ARP reaches the router meanwhile, and moves nothing."""
        self.wait_survivable(master)
        mac = backup.output(f"cat /sys/class/net/{backup.uplink}/address")
        with Visitors(self.site, ADDRESS):
            self.provider.is_down, self.provider.refusals = True, 0
            self.site.cut_power(master)
            wait_for(lambda: mac in self.router.output(f"ip neighbour show {ADDRESS}"), PATIENCE_S, "the router hears gratuitous ARP")
            self.assertEqual(self.site.answers(ADDRESS), set())
            wait_for(lambda: self.provider.refusals >= 2, PATIENCE_S, "the script tries again")
            self.provider.is_down = False
            self.wait_master(backup)
        self.assertIn("error: 503", backup.output("cat /run/journal"))
        self.site.wait_both_answer(ADDRESS)

    def test_pair(self):
        first, second = self.site.hosts
        self.start()
        self.check_maintenance(first, second)
        self.check_daemon(second, first)
        self.check_split(first, second)
        self.check_power_loss(first, second)


if __name__ == "__main__":
    unittest.main()
