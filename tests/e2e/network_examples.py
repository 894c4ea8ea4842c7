# SPDX-License-Identifier: BSD-2-Clause
"""What the tests of the examples with several nodes share: their steps for static mode, power cuts, and open connections."""
import dataclasses
import http.client
import random
import shutil

from support import connect, wait_for
from lab.announced import filter_macs
from lab.connections import STALL_S
from lab.examples import APPLY, Example
from lab.reader import PATIENCE_S

STATIC = "In static mode"
SERVERS = {"server1", "server2"}
DOWNLOAD = random.Random(1).randbytes(2 << 20)  # more than a client's socket takes unread


class Session(http.client.HTTPConnection):
    """One HTTP connection, which fails where its base class would connect again."""
    auto_open = False

    def __init__(self, machine, address, port):
        super().__init__(address, port)
        self.sock = connect(machine, address, port)
        self.sock.settimeout(STALL_S)
        self.own = "{}:{}".format(*self.sock.getsockname())

    def begin(self, path):
        self.request("GET", path)
        return self.getresponse()

    def get(self, path):
        return self.begin(path).read()


class RoutedExample(Example):
    """An example whose mesh.json lists its nodes, in a lab with a router. hosts: those that have power."""

    def __init__(self, name, hosts, **options):
        super().__init__(name, hosts, routed=True, **options)
        self.steps, self.hosts, self.client = list(self.left), list(self.lab.hosts), self.lab.client
        filter_macs(self.hosts)

    def choose_mode(self, is_static):
        """Of a README for a cluster. The first two blocks of its section on static mode take the place of the apply."""
        static = [block for block in self.left if block.heading == STATIC]
        self.left = [block for block in self.left if block.heading != STATIC]
        if not is_static:
            self.form_cluster()
            return
        number, = (number for number, block in enumerate(self.left) if APPLY.search(block.text))
        self.left[number:number + 1] = [dataclasses.replace(block, heading=self.left[number].heading) for block in static[:2]]
        for host in self.hosts:
            host.run("ln -sf fairlead-balancer /usr/local/bin/fairlead")

    def start_fairlead(self, heading):
        """Types the apply, or the two blocks of static mode with the step in prose between them."""
        if APPLY.search(self.left[0].text):
            self.run(heading)
            return
        self.run(heading)
        for host in self.hosts[1:]:
            shutil.copy(self.hosts[0].folder / "mesh.json", host.folder)
        self.run(heading)

    def run_at(self, host, heading):
        """As run(), at another host than the README's: the one that has the role in this run."""
        self.left[0] = dataclasses.replace(self.left[0], text=self.left[0].text.replace("# on host1", f"# on {host.name}"))
        return self.run(heading)

    def type_again(self, host, words):
        """The block that has these words, at this host."""
        block, = (block for block in self.steps if words in block.text)
        return self.shell(host, block.text, block)

    def cut_power(self, host):
        """The cable goes first, or the kernel would close the host's connections."""
        self.lab.switch.run(f"ip link delete {host.name}")
        self.lab.power_off(host)
        self.hosts.remove(host)

    def boot(self, host):
        """The host gets the mesh file with the secrets from a peer."""
        self.power_on(host)
        filter_macs([host])
        shutil.copy(self.hosts[0].folder / "mesh.json", host.folder)
        self.hosts.append(host)

    def wait_flows(self, sessions, hosts=None):
        """Until these hosts have the connections; by default all with power."""
        def has_all(host):
            flows = host.fairlead("flows")
            return all(f"{session.own} " in flows for session in sessions)
        wait_for(lambda: all(map(has_all, hosts or self.hosts)), PATIENCE_S, "each node has the connections")

    def answers(self, address):
        """Of 40 connections, which miss one of two servers once in 10^12 runs."""
        return set(self.client.curl(f"http://{address}/?[1-40]", "-H", "Connection: close", "--connect-timeout", "2", "--fail-early",
                                    check=False).split())

    def wait_both_answer(self, address):
        wait_for(lambda: self.answers(address) == SERVERS, PATIENCE_S, "both servers answer")

    def logged_clients(self):
        logs = (self.machines[name].output("cat /var/log/nginx/access.log") for name in SERVERS)
        return {line.split()[0] for log in logs for line in log.splitlines() if "fairlead-check" not in line}


class Visitors:
    """
    with Visitors(site, address): an event

    Idle connections and unfinished downloads, which all must go on with their web server afterwards.
    It begins when the hosts have their copies.
    """

    def __init__(self, site, address, count=20, hosts=None):
        for name in SERVERS:
            site.machines[name].run("cd /var/www/html; cat > new; mv new download", input=DOWNLOAD, text=False)
        self.sessions = [Session(site.client, address, 80) for _ in range(count)]
        self.servers = [session.get("/") for session in self.sessions]
        self.downloads = [session.begin("/download") for session in self.sessions[::4]]
        site.wait_flows(self.sessions, hosts)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        try:
            if not kind:
                assert all(download.read() == DOWNLOAD for download in self.downloads), "a download is damaged"
                assert [session.get("/") for session in self.sessions] == self.servers, "a connection has changed its server"
        finally:
            for each in (*self.downloads, *self.sessions):
                each.close()
