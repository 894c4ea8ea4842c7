#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What tests/demo shows: a load balancer in front of ordinary servers (demo_servers.py). Then a cluster made and used with
docker's own commands, and a client that never stops asking.
"""
import argparse
import os
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
from lab import CommandError, Lab, cleanup, demo_servers, dockercli, image  # noqa: E402
from lab.connections import Connections  # noqa: E402
from lab.load import Load  # noqa: E402

PORT = 8000
PATIENCE_S = 30
SCENE_SECONDS = 3
LONG_CONNECTIONS = 120
BAR = 24

PICTURE = """
               {client}
               client1
                  |
      ------+-----+-------+--------------+------
            |             |              |
          host1         host2          host3
          10.99.0.1     10.99.0.2      10.99.0.3      every node answers on port {port}
"""


class Screen:
    """Sober colours on a terminal; plain text elsewhere."""

    def __init__(self):
        live = sys.stdout.isatty() and os.environ.get("TERM", "dumb") != "dumb"
        self._colours = live and "NO_COLOR" not in os.environ
        self.block = "█" if "utf" in (sys.stdout.encoding or "").lower() else "#"

    def paint(self, code, text):
        return f"\033[{code}m{text}\033[0m" if self._colours else text

    def bold(self, text):
        return self.paint(1, text)

    def good(self, text):
        return self.paint(32, text)

    def bad(self, text):
        return self.paint(31, text)

    def dim(self, text):
        return self.paint(2, text)


class Nginx:
    """The protocol of the long connections: HTTP with keep-alive. See LineServer in connections.py."""
    question = b"GET /word HTTP/1.1\r\nHost: lab\r\n\r\n"

    def __init__(self, manager):
        self._manager, self._stopped = manager, set()

    @staticmethod
    def parse(line):
        return None if line.endswith("\r") else ((line.split(",")[0],), False)

    def lives(self, task):
        """Until the manager wants it stopped: nginx then closes its connections itself."""
        if task not in self._stopped:
            wanted = {each["Status"].get("ContainerStatus", {}).get("ContainerID", "")[:12]
                      for each in self._manager.engine.get("/tasks") if each["DesiredState"] == "running"}
            if task[0] not in wanted:
                self._stopped.add(task)
        return task not in self._stopped


class Demo:
    def __init__(self, lab, screen):
        self.lab, self.screen, self.ok = lab, screen, True
        self.load = Load(lab.client, self.targets(*lab.hosts), patience_s=PATIENCE_S)

    @staticmethod
    def targets(*hosts):
        return [f"{host.ip}:{PORT}" for host in hosts]

    def type(self, host, line):
        """A command, and what is on a person's terminal when it has ended."""
        print(self.screen.bold(f"{host.name}$ docker {line}"), flush=True)
        begun = time.monotonic()
        text = host.engine.docker_on_terminal(*line.split())
        print("\n".join("  " + row for row in text.split("\n") if row))
        print(self.screen.dim(f"  {time.monotonic() - begun:.1f} s"), flush=True)

    def build(self):
        first, *others = self.lab.hosts
        archives = [image.nginx(self.lab.dir / f"{version}.tar", self.lab.tools / "rootfs", [name], version)
                    for name, version in (("nginx:latest", "1.23.1"), ("nginx:1.22.0", "1.22.0"))]
        for host in self.lab.hosts:
            host.engine.start()
            for archive in archives:
                host.docker("load", "-i", archive)
        self.type(first, "swarm init")
        token = first.docker("swarm", "join-token", "-q", "worker")
        for host in others:
            self.type(host, f"swarm join --token {token} {first.ip}:2377")
        self.type(first, "node ls")
        self.type(first, f"service create --name web --replicas 2 --update-monitor 1s -p {PORT}:80 nginx")
        self.type(first, "service ps web")

    def ask_each_node(self):
        places = self.places()
        print(self.screen.bold(f"\n  {'client1 asks':<20}{'answered by':<26}nginx saw the client as"))
        for host in self.lab.hosts:
            for _ in range(2):
                # A node that is busy may hear of its first port a little later than the user does.
                task, address, _ = self.lab.client.curl(f"http://{host.ip}:{PORT}/", "-f", "--retry", 20, "--retry-delay", 1,
                                                        "--retry-connrefused", timeout=PATIENCE_S).split()
                own = address == self.lab.client.ip
                self.ok &= own
                verdict = self.screen.good("its own address") if own else self.screen.bad("NOT its own address")
                print(f"  {host.ip + f':{PORT}':<20}{f'{task} on {places[task]}':<26}{address:<15} {verdict}", flush=True)
        print()

    def places(self):
        """{container's host name: node}"""
        return {container["Id"][:12]: host.name for host in self.lab.hosts if host.engine.running
                for container in host.engine.get("/containers/json")}

    def scene(self, change, may_fail=False, connections=None):
        """Something changes under load; what did the client see?"""
        self.load.take()
        before = connections and connections.verdict(wake=False)
        change()
        time.sleep(SCENE_SECONDS)
        answers, errors = self.load.take()
        total, failed = sum(answers.values()), sum(errors.values())
        versions = {}
        for (_, _, version), count in answers.items():
            versions[version] = versions.get(version, 0) + count
        shares = ", ".join(f"nginx {version}: {count}" for version, count in sorted(versions.items(), reverse=True))
        said = f"{failed} failed {dict(errors)}" if failed else "0 failed"
        paint = self.screen.good if not failed else self.screen.bad
        print(f"  client1 meanwhile: {total} new connections, {paint(said)}   ({shares})")
        if connections:
            self.show_long_connections(before, connections.verdict())
        print(flush=True)
        self.ok &= may_fail or not failed
        self.ok &= all(address == self.lab.client.ip for _, address, _ in answers) and total > 0
        return answers

    def show_long_connections(self, before, after):
        kept = len(set(before.fine) & set(after.fine))
        ended, broken = len(set(before.fine) & set(after.ended)), len(after.broken) - len(before.broken)
        paint = self.screen.bad if broken else self.screen.good
        reopened = f", {ended} stayed until their own task stopped and were reopened" if ended else ""
        print(f"  its {len(before.fine)} long connections: {paint(f'{broken} broken')}, {kept} still with their task{reopened}")
        self.ok &= not broken

    def show_tasks(self, answers):
        places, every = self.places(), max(1, sum(answers.values()))
        for task, count in sorted(((task, count) for (task, _, _), count in answers.items()),
                                  key=lambda pair: places.get(pair[0], "?")):
            bar = self.screen.block * round(count * BAR * 3 / every)
            print(f"  {places.get(task, 'gone'):<7}{task}  {bar} {count}")
        print()

    def power_off(self, host):
        print(self.screen.bold(f"{host.name} loses its power"), flush=True)
        self.lab.power_off(host)

    def play(self):
        first, second, third = self.lab.hosts
        self.load.start()
        with Connections(self.lab.client, PORT, Nginx(first), replace=True) as connections:
            connections.open([host.ip for host in self.lab.hosts], LONG_CONNECTIONS)
            self.show_tasks(self.scene(lambda: self.type(first, "service scale web=6"), connections=connections))
            self.scene(lambda: self.type(first, "service update --image nginx:1.22.0 web"), connections=connections)
            self.scene(lambda: self.type(first, "service rollback web"), connections=connections)
        # Its address is dead, so a client goes to the others'. What was open to its tasks is lost with them.
        self.load.ask(*self.targets(first, second))
        self.scene(lambda: self.power_off(third), may_fail=True)
        self.type(first, "service ps --filter desired-state=running web")
        self.show_tasks(self.scene(lambda: None))

    def linger(self, seconds):
        """The load goes on, until Ctrl-C or so long."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            self.scene(lambda: None)


def print_how_to_enter(lab):
    print("\n  It stays up. To look inside (a shell of its own in each):")
    for machine in [*lab.hosts, lab.client]:
        if machine is lab.client or machine.engine.running:
            print(f"    {machine.name:<9} {machine.way_in()}")
    print(f"  there: PATH=$PATH:{dockercli.program().parent}; docker service ls\n"
          f"  logs: {lab.dir}\n  To remove it: tests/demo --down")


def down():
    """Removes kept demos; those that still run are left to who runs them."""
    removed = 0
    for mark in pathlib.Path(tempfile.gettempdir()).glob(f"{cleanup.PREFIX}*/demo"):
        if not cleanup.owner_alive(mark.parent):
            cleanup.remove(mark.parent)
            removed += 1
    print(f"removed {removed} kept demo{'' if removed == 1 else 's'}")


def parse_arguments():
    parser = argparse.ArgumentParser(prog="tests/demo", description=(
        "Shows one node in front of three web servers, all made of namespaces on this machine. Then makes a cluster of three "
        "nodes with docker's own commands; scales, updates and loses a node while a client asks. "
        "Everything is removed at the end."))
    parser.add_argument("--seconds", type=float, default=0, help="go on asking for so long at the end")
    parser.add_argument("--keep", action="store_true", help="leave it up, and say how to look inside")
    parser.add_argument("--down", action="store_true", help="remove what --keep left")
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    if arguments.down:
        down()
        return 0
    balanced = demo_servers.play(Screen())
    with Lab(hosts=3, clients=1, keep=arguments.keep, watch_loops=False) as lab:
        try:
            (lab.dir / "demo").touch()
            print(PICTURE.format(client=lab.client.ip, port=PORT))
            demo = Demo(lab, Screen())
            try:
                demo.build()
                demo.ask_each_node()
                demo.play()
                demo.linger(arguments.seconds)
            finally:  # else it asks on while the lab is taken away
                demo.load.end()
        except BaseException:
            lab.keep = False  # half a demo is of no use to anybody
            raise
        if arguments.keep:
            print_how_to_enter(lab)
    return 0 if balanced and demo.ok else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
    except (CommandError, OSError, RuntimeError) as error:
        sys.exit(f"tests/demo: {error}")
