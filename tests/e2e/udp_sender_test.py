#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
A statsd-like sender connects one UDP socket and ignores errors, while its collector of one task is updated. With FL_LONG=1
there are 20 updates, and then the collector's node loses power.

    host1 (manager): the senders          host2, with FL_LONG also host3: the collector
"""
import collections
import os
import time
import unittest

from swarm_support import Swarm, wait_for

from lab import debian

LONG = bool(os.environ.get("FL_LONG"))
PORT, WAIT_S = 8125, 60
IN_FLIGHT_S = 0.2  # a datagram, or the ICMP error that fails the next send
AT_CLOSE = 2  # at a published port: a datagram that meets the closing of the socket, and the send that its error fails
SENDERS = ("virtual-ip", "localhost")  # a task, and a program of the node
# Both write "WHAT SENDER NUMBER TIME" to one file. The lab's hosts share the monotonic clock.
PROGRAM = f"""
import itertools, os, signal, socket, sys, time
log, role = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND), sys.argv[2]
made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
def note(what, datagram):
    os.write(log, f"{{what}} {{datagram}} {{time.monotonic()}}\\n".encode())
if role != "collector":
    made.connect((sys.argv[3], {PORT}))
    for number in itertools.count():
        try:
            made.send(f"{{role}} {{number}}".encode())
        except OSError:
            pass
        note("sent", f"{{role}} {{number}}")
        time.sleep(0.01)
stops = []
signal.signal(signal.SIGTERM, lambda *_: stops.append(note("down", "- 0")))
time.sleep(0.3)  # the task must not count as running yet
made.bind(("", {PORT}))
made.settimeout(0.002)
note("up", "- 0")
while True:
    try:
        note("got", made.recv(100).decode())
    except TimeoutError:
        if stops == ["closed"]:
            break
        if stops:
            made.connect(("127.0.0.1", 9))  # takes no more, and keeps what it has received
            stops[:] = ["closed"]
"""
Line = collections.namedtuple("Line", "what sender number at")


class ConnectedSender(Swarm):
    hosts = 3 if LONG else 2

    def lines(self, what, sender="-"):
        words = (line.split() for line in self.log.read_text().split("\n")[:-1])
        return [Line(one[0], one[1], int(one[2]), float(one[3])) for one in words if one[:2] == [what, sender]]

    def create(self, name, *options, words=()):
        self.docker("service", "create", "-d", "--name", name, "--network", "app", "--restart-delay", "0s",
                    "--mount", f"type=bind,source={self.log},target=/log", *options,
                    "statsd:1", "python3", "/app.py", "/log", name, *words)

    def wait_for_collector(self, count):
        """Until so many have started, the last one alone is left, and it gets the datagrams of each sender."""
        wait_for(lambda: len(self.lines("up")) == count and len(self.lines("down")) >= count - 1, WAIT_S,
                 f"collector {count} has replaced the one before")
        since = time.monotonic() + 2 * IN_FLIGHT_S
        for sender in SENDERS:
            wait_for(lambda sender=sender: any(line.at > since for line in self.lines("got", sender)), WAIT_S,
                     f"collector {count} hears {sender}")

    def check(self, event, since, gap_allowed):
        """A collector counts from its first datagram on: the time from bind() to that is printed, and limited."""
        up, down = self.lines("up")[-1].at, self.lines("down")[-1].at
        for sender in SENDERS:
            got = self.lines("got", sender)
            numbers, first = {line.number for line in got}, min(line.at for line in got if line.at > up)
            lost = [line.at for line in self.lines("sent", sender)
                    if line.at > since and line.number < max(numbers) and line.number not in numbers]
            if LONG:
                print(f"{event}, {sender}: lost {len(lost)}, {sum(at > up or at < down for at in lost)} of them while a "
                      f"collector was bound; none was for {max(up - down, 0):.2f} s; heard {first - up:.3f} s after bind()")
            until = first + IN_FLIGHT_S if gap_allowed else 0
            self.assertLessEqual(len([at for at in lost if not down - IN_FLIGHT_S < at < until]),
                                 AT_CLOSE if sender == "localhost" else 0, f"{event}, {sender}: {down=} {up=} {first=} {lost=}")
            self.assertLess(first - up, 2 if LONG else WAIT_S)

    def test_it_loses_only_what_it_sent_while_no_task_ran(self):
        self.log = self.lab.dir / "datagrams"
        self.log.touch()
        image = debian.python(self.lab.dir / "statsd.tar", "statsd:1", PROGRAM)
        for host in self.lab.hosts:
            host.docker("load", "-i", image)
        self.docker("network", "create", "-d", "overlay", "app")
        self.create("collector", "--replicas=0", "--constraint=node.role==worker", "--update-monitor=1ms",
                    f"--publish={PORT}:{PORT}/udp")
        self.create("virtual-ip", "--constraint=node.role==manager", "--stop-signal=SIGKILL", words=["collector"])
        wait_for(lambda: self.lines("sent", "virtual-ip") and "collector" in self.manager.fairlead("services"), WAIT_S,
                 "the port is published")
        own = self.enterContext(self.manager.popen(["python3", "-c", PROGRAM, self.log, "localhost", "127.0.0.1"]))
        self.addCleanup(own.kill)
        for sender in SENDERS:
            wait_for(lambda sender=sender: self.lines("sent", sender), WAIT_S, f"{sender} sends without a collector")
        self.docker("service", "scale", "-d", "collector=1")
        self.wait_for_collector(1)
        orders = ("stop-first", "start-first") * 10 if LONG else ("stop-first", "start-first")
        for count, order in enumerate(orders, 2):
            since = time.monotonic()
            self.docker("service", "update", "-d", "--force", "--update-order", order, "collector")
            self.wait_for_collector(count)
            self.check(order, since, order == "stop-first")
        if LONG:
            self.lose_node(len(orders) + 2)
        for sender in SENDERS:
            self.assertEqual(sum(line.number == 0 for line in self.lines("sent", sender)), 1, "it has never restarted")

    def lose_node(self, count):
        node = self.manager.engine.get(f"/nodes/{self.running('collector', 1)[0]['NodeID']}")
        host, since = self.lab.host(node["Description"]["Hostname"]), time.monotonic()
        with self.log.open("a") as log:
            print("down - 0", since, file=log)
        self.lab.switch.run(f"ip link delete {host.name}")
        self.lab.power_off(host)
        self.wait_for_collector(count)
        self.check("loss of the node", since, True)

    def tearDown(self):
        """The lab ends with the only test."""


if __name__ == "__main__":
    unittest.main()
