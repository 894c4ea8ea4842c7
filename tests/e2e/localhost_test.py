#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Published ports for who is on the node: its own programs, and its tasks.

    host1 10.99.0.1, .51        host2 10.99.0.2        8000/tcp -> web1, web2
      web1 echo1 idle             web2                 7007/udp -> echo1        9000/tcp, 9001/udp -> nobody
"""
import json
import signal
import subprocess
import textwrap
import unittest

from support import ECHO, WEB, CommandError, reasons, start_lab, wait_for

SECOND = "10.99.0.51"
EMPTY, EMPTY_UDP, FREE = 9000, 9001, 9002
LOOPBACK = ("localhost", "127.0.0.1", "[::1]", "0.0.0.0", "127.1.2.3", "[::ffff:127.0.0.1]")
SOURCE = "169.254.255.42"  # what a task sees as the node's own address
TRIES_MAX = 200
HOOKS = 8  # connect, sendmsg, recvmsg and getpeername, in each family

# What tasks send leaves with the node's address, as in a cluster.
MASQUERADE = ("nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; }; "
              "add rule ip nat out ip saddr 10.0.0.0/8 oifname eth0 ip saddr != 10.99.0.0/24 masquerade'")

# A datagram and who answered, by a socket that is connected or not: {peer} as the program is told.
DATAGRAM = """
    import json, socket
    asking = socket.socket(socket.{family}, socket.SOCK_DGRAM)
    asking.settimeout(5)
    if {connected}:
        asking.connect({address})
        asking.send(b"hello")
        peer = asking.getpeername()
    else:
        asking.sendto(b"hello", {address})
        peer = None
    text, sender = asking.recvfrom(100)
    print(json.dumps([text.decode().split()[0], sender[:2], peer and peer[:2]]))
"""

# From ports by which {other} sends the node to its own task: to localhost, until that task answers directly.
SAME_PORT = """
    import json, socket, struct
    def ask(own, address):
        with socket.socket() as made:
            made.settimeout(20)
            made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            made.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # the port is free at once
            made.bind(("0.0.0.0", own))
            made.connect((address, {port}))
            made.send(b"GET /whoami HTTP/1.0\\r\\n\\r\\n")
            name, client = made.makefile().read().split("\\n\\n")[1].split()[:2]
            return name, client.split(":")[0]
    known = [own for own in range(20000, 20100) if ask(own, "{other}") == ("web1", "{node}")][:20]
    print(json.dumps([any(ask(own, "127.0.0.1") == ("web1", "{source}") for _ in range({tries})) for own in known]))
"""


class Localhost(unittest.TestCase):
    """What a subclass is about has a lab of its own where it changes the node."""

    @classmethod
    def setUpClass(cls):
        cls.lab = start_lab(cls, hosts=2)
        cls.node, cls.other = cls.lab.hosts
        cls.node.run(f"ip address add {SECOND}/24 dev eth0")
        for host in cls.lab.hosts:
            host.run(MASQUERADE)
        cls.web1, cls.web2 = cls.node.task("web1"), cls.other.task("web2")
        cls.echo = cls.node.task("echo1", "udpecho", port=ECHO)
        cls.idle = cls.node.task("idle", ["sleep", "1000000"], gateway="host")
        for task in cls.node.tasks.values():  # as the agent has it: neighbours too are behind the gateway
            task.namespace_run(f"ip route add {cls.node.gateway} dev eth0; ip route delete 10.1.0.0/24")
        service = cls.lab.service
        cls.mesh = cls.lab.mesh([
            service("web", WEB, 80, [cls.web1, cls.web2]),
            service("echo", ECHO, ECHO, [cls.echo], protocol="udp"),
            service("empty", EMPTY, 80, [cls.web1.backend(state="down")]),
            service("empty-udp", EMPTY_UDP, 80, [cls.web1.backend(state="down")], protocol="udp")])
        cls.mesh["nodes"][0]["addresses"] = [cls.node.ip, SECOND]
        for host in cls.lab.hosts:
            host.start_daemon(cls.mesh, timeout=60)

    def ask(self, run, address, port=WEB):
        """(task, client as it sees it)"""
        words = run(["curl", "-sS", "--noproxy", "*", "-m", "20", f"http://{address}:{port}/whoami"]).stdout.split()
        return words[0], words[1].rsplit(":", 1)[0]

    def assert_answers(self, run, address):
        """Each connection is answered, and after some each task has been."""
        seen = set()
        for _ in range(TRIES_MAX):
            seen.add(self.ask(run, address)[0])
            if seen == {"web1", "web2"}:
                return
        self.fail(f"{address}: only {seen}")

    def assert_refused(self, run, address, port):
        with self.assertRaises(CommandError) as caught:
            self.ask(run, address, port)
        self.assertEqual(caught.exception.code, 7, caught.exception)  # curl's "could not connect"

    def python(self, run, code, **values):
        """What a program prints, as JSON."""
        return json.loads(run(["python3", "-c", textwrap.dedent(code).format(**values)]).stdout)


class LocalhostTest(Localhost):
    def test_node_by_each_name(self):
        for address in (*LOOPBACK, self.node.ip, SECOND):
            with self.subTest(address=address):
                self.assert_answers(self.node.run, address)

    def test_node_without_a_task(self):
        """host2 has no echo, host1 no empty: what is elsewhere answers through its own node."""
        name, sender, _ = self.python(self.other.run, DATAGRAM, family="AF_INET", connected=False,
                                      address=("127.0.0.1", ECHO))
        self.assertEqual((name, sender), ("echo1", ["127.0.0.1", ECHO]))

    def test_tasks_by_the_node_s_addresses(self):
        """From one that serves the port itself, and from one that does not; their own loopback is theirs."""
        for task in (self.web1, self.idle):
            for address in (self.node.ip, SECOND, f"[::ffff:{self.node.ip}]"):
                with self.subTest(task=task.name, address=address):
                    self.assert_answers(task.namespace_run, address)
            self.assert_refused(task.namespace_run, "127.0.0.1", WEB)

    def test_udp(self):
        for family, address in (("AF_INET", "127.0.0.1"), ("AF_INET", self.node.ip), ("AF_INET", SECOND),
                                ("AF_INET6", "::ffff:127.0.0.1"), ("AF_INET6", f"::ffff:{self.node.ip}")):
            for connected in (False, True):
                with self.subTest(address=address, connected=connected):
                    name, sender, peer = self.python(self.node.run, DATAGRAM, family=family, connected=connected,
                                                     address=(address, ECHO))
                    self.assertEqual((name, sender), ("echo1", [address, ECHO]))
                    self.assertEqual(peer, [address, ECHO] if connected else None)

    def test_udp_from_tasks(self):
        for task, host in ((self.web1, self.node), (self.idle, self.node), (self.web2, self.other)):
            with self.subTest(task=task.name):
                answer = self.python(task.namespace_run, DATAGRAM, family="AF_INET", connected=True, address=(host.ip, ECHO))
                self.assertEqual(answer, ["echo1", [host.ip, ECHO], [host.ip, ECHO]])

    def test_udp_by_ipv6_loopback(self):
        """Connected alone: the kernel lets nobody send from ::1 to IPv4."""
        name, sender, peer = self.python(self.node.run, DATAGRAM, family="AF_INET6", connected=True,
                                         address=("::1", ECHO))
        self.assertEqual((name, sender, peer), ("echo1", ["::1", ECHO], ["::1", ECHO]))

    def test_peer_is_whom_was_asked_for(self):
        for family, address in (("AF_INET", "127.0.0.1"), ("AF_INET", self.node.ip), ("AF_INET6", "::1")):
            peer = self.python(self.node.run, """
                import json, socket
                asking = socket.socket(socket.{family})
                asking.connect({address})
                print(json.dumps(asking.getpeername()[:2]))""", family=family, address=(address, WEB))
            self.assertEqual(peer, [address, WEB])

    def test_nobody_serves_it(self):
        """Refused at once, as a port without a listener is."""
        for address in ("127.0.0.1", "[::1]", self.node.ip):
            self.assert_refused(self.node.run, address, EMPTY)
        self.assert_refused(self.idle.namespace_run, self.node.ip, EMPTY)
        with self.assertRaises(CommandError) as caught:  # by ICMP, after the datagram
            self.python(self.node.run, DATAGRAM, family="AF_INET", connected=True, address=("127.0.0.1", EMPTY_UDP))
        self.assertIn("ConnectionRefusedError", str(caught.exception))

    def test_port_that_nobody_published(self):
        """Refused, or whoever listens there answers: at each address, and to a task."""
        self.assert_refused(self.node.run, "localhost", FREE)
        (self.node.folder / "whoami").write_text("listener ::1:0")
        listener = self.node.popen(["python3", "-m", "http.server", FREE, "--bind", "::", "--directory",
                                    self.node.folder], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for(lambda: f":{FREE} " in self.node.output("ss -ltn"), 20, "it listens")
        try:
            for address in (*LOOPBACK, self.node.ip, SECOND):
                self.assertEqual(self.ask(self.node.run, address, FREE)[0], "listener", address)
            self.assertEqual(self.ask(self.idle.namespace_run, self.node.ip, FREE)[0], "listener")
        finally:
            listener.kill()
            listener.wait()

    def test_socket_that_is_bound_to_loopback(self):
        """From there no task can be reached: it is refused, as if no port was published."""
        with self.assertRaises(CommandError) as caught:
            self.node.run(["curl", "-sS", "--interface", "127.0.0.1", f"http://127.0.0.1:{WEB}/"])
        self.assertEqual(caught.exception.code, 7)

    def test_same_port_through_another_node(self):
        """
        The node is also a client of host2, which may send it to its own task. That task then knows the node's
        address and port already when a socket with this port is led to it directly.
        """
        found = self.python(self.node.run, SAME_PORT, node=self.node.ip, other=self.other.ip, source=SOURCE, port=WEB,
                            tries=TRIES_MAX)
        self.assertEqual(found, [True] * 20)

    def test_counted(self):
        before = reasons(self.node)
        self.ask(self.node.run, "localhost")
        self.assert_refused(self.node.run, "localhost", EMPTY)
        after = reasons(self.node)
        self.assertEqual(after["socket_led"], before["socket_led"] + 1)
        self.assertGreater(after["socket_refused"], before["socket_refused"])


# Connects to localhost, says so, and asks and tells its peer whenever a line comes in.
OPEN = """
    import json, socket, sys
    asking = socket.create_connection(("127.0.0.1", {port}), 20)
    print("connected", flush=True)
    for _ in sys.stdin:
        asking.send(b"GET /whoami HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n")
        name, client = asking.recv(4096).decode().split("\\n")[-2].split()[:2]
        print(json.dumps([[name, client.split(":")[0]], asking.getpeername()]), flush=True)
"""


# Asks by one connected socket whenever a line comes in, and prints the task's name.
ASKS = """
    import socket, sys
    asking = socket.socket(socket.{family}, socket.SOCK_DGRAM)
    asking.settimeout(20)
    asking.connect({address})
    for _ in sys.stdin:
        asking.send(b"hello")
        print(asking.recv(100).decode().split()[0], flush=True)
"""


class LifeTest(Localhost):
    """The hooks are the kernel's: a daemon's end, and a new one, are not felt. Each test leaves a running daemon."""

    def open_connection(self):
        """A program on the node with an open connection; ask it by talk()."""
        child = self.node.popen(["python3", "-c", textwrap.dedent(OPEN).format(port=WEB)], text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(child.communicate)
        self.assertEqual(child.stdout.readline(), "connected\n")
        return child

    def talk(self, child, peer=("127.0.0.1", WEB)):
        """[task, client as it sees it]; peer: whom the program is told that it talks to."""
        child.stdin.write("\n")
        child.stdin.flush()
        answer, told = json.loads(child.stdout.readline())
        self.assertEqual(told, list(peer))
        return answer

    def hooks(self):
        """{hook: (link, program)} at the node's group of cgroup2."""
        found = json.loads(self.node.output("bpftool -j cgroup show /run/fairlead-cgroup2") or "[]")
        return {hook["attach_type"]: hook["id"] for hook in found}

    def test_daemon_is_killed_and_comes_back(self):
        open_before = self.open_connection()
        answer, before = self.talk(open_before), self.hooks()
        self.assertEqual(len(before), HOOKS)
        for number in (signal.SIGKILL, signal.SIGTERM):
            self.node.kill_daemon(number)
            self.assert_answers(self.node.run, "localhost")
            self.assert_answers(self.idle.namespace_run, self.node.ip)
            self.assertEqual(self.hooks(), before)
            asked = self.asks_until(lambda: self.node.start_daemon(self.mesh, timeout=60))
            self.assertGreater(asked, 0)
            after = self.hooks()
            self.assertEqual(set(after), set(before))
            self.assertFalse(set(after.values()) & set(before.values()), "each program is the new daemon's")
            self.assertEqual(self.talk(open_before), answer)
            before = after

    def asks_until(self, action):
        """Asks localhost without a pause while action() runs; none may fail. How many there were."""
        code = f"while :; do curl -sSf -m 20 http://localhost:{WEB}/whoami >&2 || exit 1; echo; done"
        child = self.node.popen(code, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        child.stdout.readline()
        action()
        self.assertIsNone(child.poll(), "a request failed")
        child.kill()
        return child.communicate()[0].count("\n")

    def test_detach(self):
        """Nothing is left, and localhost refuses; but connections to the node's own tasks go on."""
        child = next(child for child in (self.open_connection() for _ in range(TRIES_MAX))
                     if self.talk(child) == ["web1", SOURCE])
        self.node.kill_daemon()
        self.node.fairlead("detach")
        self.assertEqual(self.hooks(), {})
        self.assertNotIn("fairlead", self.node.output("ls /sys/fs/bpf"))
        self.assert_refused(self.node.run, "localhost", WEB)
        self.assertEqual(self.talk(child, (self.web1.address, 80)), ["web1", SOURCE])
        self.node.start_daemon(self.mesh, timeout=60)
        self.assert_answers(self.node.run, "localhost")

    def test_connected_udp_socket_follows_the_service(self):
        """Its first task is on the other node, and the next one here."""
        going = self.other.task("going", "udpecho", port=ECHO)
        for host in self.lab.hosts:
            host.reload({**self.mesh, "services": [self.lab.service("echo", ECHO, ECHO, [going], protocol="udp")]})
        children = []
        for family, address in (("AF_INET", "127.0.0.1"), ("AF_INET", self.node.ip), ("AF_INET6", "::1")):
            code = textwrap.dedent(ASKS).format(family=family, address=(address, ECHO))
            children.append(self.node.popen(["python3", "-c", code], text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
            self.addCleanup(children[-1].communicate)
        for name in ("going", "echo1"):
            for child in children:
                print(file=child.stdin, flush=True)
                self.assertEqual(child.stdout.readline(), name + "\n")
            for host in self.lab.hosts:
                host.reload(self.mesh)
        going.remove()

    def test_without_cgroup2(self):
        """The mesh works all the same, and the log says what does not."""
        self.node.kill_daemon()
        self.node.fairlead("detach")
        self.node.run("umount /run/fairlead-cgroup2")
        since = self.node.daemon.log_path.stat().st_size
        self.node.start_daemon(self.mesh, timeout=60)
        self.assertIn("published ports do not answer at localhost: no cgroup2 is mounted", self.node.daemon.log(since))
        self.assertIn(self.ask(self.lab.client.run, self.node.ip)[0], ("web1", "web2"))
        self.assert_refused(self.node.run, "localhost", WEB)
        self.node.run(self.node.group.mount("/run/fairlead-cgroup2"))
        self.node.kill_daemon()
        self.node.start_daemon(self.mesh, timeout=60)
        self.assert_answers(self.node.run, "localhost")


if __name__ == "__main__":
    unittest.main()
