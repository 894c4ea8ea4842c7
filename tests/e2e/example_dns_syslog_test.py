#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""examples/dns-syslog with real Unbound and rsyslog: both protocols of each, the access rule, a dead server and a dead node."""
import socket
import unittest

from support import make_socket, wait_for
from lab.examples import Example
from lab.reader import PATIENCE_S

ADDRESS, SYSLOG = "10.99.0.200", 514
SERVERS = {"server1", "server2"}
QUERIES = 40  # miss one of two servers once in 10^12 runs, and so do as many senders
SENDERS = [f"198.51.100.{10 + number}" for number in range(QUERIES)]
STRANGER = "198.51.100.200"
# Debian's defaults would reach beyond the lab: for the real kernel's log, and for the root zone's key.
STAY_IN_THE_LAB = "sed -i /imklog/d /etc/rsyslog.conf && rm /etc/unbound/unbound.conf.d/root-auto-trust-anchor-file.conf"


def message(sender, text):
    return f"<13>Jan  1 00:00:00 {sender} test: {text}\n".encode()


class DnsSyslogTest(unittest.TestCase):
    def answers(self, *options, count=QUERIES):
        """The server of each query that was answered."""
        said = self.client.output(["dig", f"@{ADDRESS}", "+short", "+tries=1", "+timeout=2", *options, *count * ["id.server", "TXT", "CH"]],
                                  check=False)
        return [line.strip('"') for line in said.splitlines() if line.startswith('"')]

    def check_dns(self, servers):
        for protocol in ("+notcp", "+tcp"):
            answers = self.answers(protocol)
            self.assertEqual((len(answers), set(answers)), (QUERIES, servers), protocol)

    def collected(self, text):
        """The senders of this text, by the server that has filed it."""
        return {server.name: set(server.output(f"cd /var/log/remote && grep -lw {text} * | sed s/.log$//", check=False).split())
                for server in self.example.farm.servers}

    def send(self, text, sockets):
        """One message of each sender. Returns collected(), once all have arrived."""
        for sender, made in sockets.items():
            made.send(message(sender, text))
        wait_for(lambda: set().union(*self.collected(text).values()) == set(sockets), PATIENCE_S, f"each sender's {text} is filed")
        return self.collected(text)

    def senders(self, kind):
        sockets = {sender: self.enterContext(make_socket(self.client, kind, address=sender)) for sender in SENDERS}
        for made in sockets.values():
            made.connect((ADDRESS, SYSLOG))
        return sockets

    def follow(self, example):
        self.example, self.client = example, example.lab.client
        self.client.ip_batch(*(f"address add {address}/24 dev eth0" for address in (*SENDERS, STRANGER)))
        for server in example.farm.servers:
            server.run(STAY_IN_THE_LAB)
        example.run("Set up the servers")
        example.run("Start the services")
        self.wait_states("active")
        wait_for(lambda: self.answers(count=1), PATIENCE_S, "the address answers")
        example.run("Start the services")

        self.assertEqual(example.run("Ask a name"), 2 * f"{ADDRESS}\n")
        self.assertRegex(example.run("Ask a name"), r'"server1"\n.*"server2"\n')
        self.check_dns(SERVERS)
        self.assertEqual(self.answers("-b", STRANGER, count=1), [])

        example.run("Send messages")
        wait_for(lambda: any(self.collected("third").values()), PATIENCE_S, "the last message is filed")
        self.assertEqual([self.collected(word) for word in ("first", "second")], 2 * [self.collected("third")])
        self.assertEqual(example.run("Send messages").count("client1.log"), 3)
        self.check_stopped_server()
        self.check_dead_server()

    def wait_states(self, first):
        for service in ("dns", "syslog"):
            self.example.wait_states(service, [first, "active"])

    def check_stopped_server(self):
        lasting = self.senders(socket.SOCK_DGRAM)
        spread = self.send("before", lasting)
        self.assertTrue(all(spread.values()), spread)
        self.assertEqual(self.send("stream", self.senders(socket.SOCK_STREAM)), spread)

        self.example.run("When a server fails")
        self.wait_states("failed")
        self.example.run("When a server fails")
        self.check_dns({"server2"})
        self.assertEqual(self.send("meanwhile", lasting), {"server1": set(), "server2": set(SENDERS)})

        self.example.run("When a server fails")
        self.wait_states("active")
        self.check_dns(SERVERS)
        self.assertEqual(self.send("afterwards", self.senders(socket.SOCK_DGRAM)), spread)
        self.assertEqual(self.send("lasting", lasting)["server1"], set())

    def check_dead_server(self):
        """Its kernel closes nothing, so only the nodes' resets can end the idle connections."""
        streams = self.senders(socket.SOCK_STREAM)
        spread = self.send("idle", streams)
        first = self.example.machines["server1"]
        first.link(up=False)
        for sender in spread["server1"]:
            self.assertRaises(ConnectionResetError, streams.pop(sender).recv, 1)
        self.assertEqual(self.send("unharmed", streams)["server2"], spread["server2"])
        first.link()
        self.wait_states("active")

    def check_dead_node(self):
        streams = self.senders(socket.SOCK_STREAM)
        spread = self.send("copied", streams)
        self.example.wait_copied("{}:{}".format(*streams[SENDERS[-1]].getsockname()))
        self.example.lab.power_off(self.example.holder())
        self.assertEqual(self.send("survived", streams), spread)
        self.assertEqual(self.send("datagram", self.senders(socket.SOCK_DGRAM)), spread)
        self.check_dns(SERVERS)

    def test_cluster(self):
        with Example("dns-syslog", hosts=3, servers=2, routed=True) as example:
            example.form_cluster()
            self.follow(example)
            self.check_dead_node()

    def test_static_mode(self):
        with Example("dns-syslog", hosts=1, servers=2, routed=True) as example:
            example.use_static_mode()
            self.follow(example)


if __name__ == "__main__":
    unittest.main()
