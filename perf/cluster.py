#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
How long a user of a cluster waits: three nodes of the lab with nginx, next to what Docker Swarm 20.10 took on
the developers' machine (three daemons in three namespaces, images present).

    host1 (manager; with --managers 3 all three are)   host2   host3
"""
import argparse
import signal
import statistics
import time

import needs
from cost import machine_line
from lab import Lab, image, wait_for
from lab.engine import SOCKET, Connection

# What is measured: its name, Docker Swarm's median in seconds (None: not measured there), the goal.
ROWS = {
    "one": ("service create, 1 replica -> running", 0.51, 0.2),
    "twenty": ("service create, 20 replicas on 3 nodes -> all running", 3.61, 1.5),
    "replaced": ("container killed -> replacement running, no delay", 0.81, 0.3),
    "tables": ("worker killed -> its backends out of every node's tables", None, 1.0),
    "elsewhere": ("worker killed -> its tasks run elsewhere", 19.2, 5.0),
    "leader": ("leader of 3 managers killed -> API answers", 12.1, 1.5),
}
SWARM_RSS_MB = 98.6 + 40.2


def spec(name, replicas, port=None):
    ports = [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": port}] if port else []
    return {"Name": name, "Mode": {"Replicated": {"Replicas": replicas}}, "EndpointSpec": {"Ports": ports},
            "TaskTemplate": {"ContainerSpec": {"Image": "nginx:latest"},
                             "RestartPolicy": {"Condition": "any", "Delay": 0}}}


def post(host, path, body):
    status, answer = host.engine.ask("POST", path, body)
    if status != 200:
        raise RuntimeError(f"{host.name}: POST {path}: {status} {answer}")


def load_image(host, archive):
    """By the Engine API, so that the benchmark needs no docker client."""
    connection = Connection(f"/proc/{host.spaces.pid}/root{SOCKET}", 60)
    connection.request("POST", "/images/load", archive.read_bytes(), {"Content-Type": "application/x-tar"})
    answer = connection.getresponse().read()
    connection.close()
    if b"Loaded image" not in answer:
        raise RuntimeError(f"{host.name}: POST /images/load: {answer!r}")


class Bench:
    def __init__(self, lab, managers):
        self.lab, self.first = lab, lab.hosts[0]
        self.seconds = {key: [] for key in ROWS}
        archive = image.nginx(lab.dir / "nginx.tar", lab.tools / "rootfs")
        for host in lab.hosts:
            host.engine.start()
            load_image(host, archive)
        post(self.first, "/swarm/init", {"ListenAddr": "0.0.0.0:2377"})
        tokens = self.first.engine.get("/swarm")["JoinTokens"]
        for number, host in enumerate(lab.hosts[1:], 2):
            token = tokens["Manager" if number <= managers else "Worker"]
            post(host, "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "JoinToken": token, "RemoteAddrs": [f"{self.first.ip}:2377"]})
        self.wait(lambda: all(node["Status"]["State"] == "ready" for node in self.nodes())
                  and sum("ManagerStatus" in node for node in self.nodes()) == managers, "all nodes are ready")

    @staticmethod
    def wait(condition, what, timeout=30):
        return wait_for(condition, timeout, what, every=0.002)

    def nodes(self):
        return self.first.engine.get("/nodes")

    def create(self, name, replicas, port=None):
        """Seconds until all run."""
        begun = time.monotonic()
        status, answer = self.first.engine.ask("POST", "/services/create", spec(name, replicas, port))
        if status != 201:
            raise RuntimeError(f"service create: {status} {answer}")
        self.wait(lambda: len(self.first.engine.tasks(name)) == replicas, f"{replicas} tasks of {name} run")
        return time.monotonic() - begun

    def remove(self, name):
        self.first.engine.ask("DELETE", f"/services/{name}")
        self.wait(lambda: not self.containers(), f"nothing of {name} is left")

    def containers(self):
        return [c for host in self.lab.hosts if host.engine.running for c in host.engine.get("/containers/json")]

    def round_of_services(self, number):
        for key, replicas in (("one", 1), ("twenty", 20)):
            self.seconds[key].append(self.create(f"{key}{number}", replicas))
            if key == "one":
                self.seconds["replaced"].append(self.kill_container(f"{key}{number}"))
            self.remove(f"{key}{number}")

    def kill_container(self, name):
        old = self.first.engine.tasks(name)[0]
        pid = old["Status"]["ContainerStatus"]["PID"]
        host = next(host for host, node in ((host, node) for host in self.lab.hosts for node in self.nodes())
                    if node["ID"] == old["NodeID"] and node["Description"]["Hostname"] == host.name)
        begun = time.monotonic()
        host.run(["kill", "-9", pid])
        self.wait(lambda: any(task["ID"] != old["ID"] for task in self.first.engine.tasks(name)), "it is replaced")
        return time.monotonic() - begun

    def round_of_worker(self, number):
        """A worker loses its power: see which tables still lead to it, and where its tasks go."""
        name, victim = f"spread{number}", self.lab.hosts[-1]
        self.create(name, 6, 8000)
        others = [host for host in self.lab.hosts if host is not victim]
        self.wait(lambda: all(leads_to(host, name, victim) for host in others), "the mesh knows")
        gone = next(node["ID"] for node in self.nodes() if node["Description"]["Hostname"] == victim.name)
        begun = time.monotonic()
        self.lab.power_off(victim)
        self.wait(lambda: not any(leads_to(host, name, victim) for host in others), "the tables are right")
        self.seconds["tables"].append(time.monotonic() - begun)
        self.wait(lambda: len([t for t in self.first.engine.tasks(name) if t["NodeID"] != gone]) == 6,
                  "its tasks run elsewhere")
        self.seconds["elsewhere"].append(time.monotonic() - begun)
        self.lab.power_on(victim)
        victim.engine.start()
        self.wait(lambda: all(node["Status"]["State"] == "ready" for node in self.nodes()), "it is back")
        self.remove(name)

    def round_of_leader(self):
        leader = next(node["Description"]["Hostname"] for node in self.nodes()
                      if node["ManagerStatus"].get("Leader"))
        leader = self.lab.host(leader)
        other = next(host for host in self.lab.hosts if host is not leader)
        begun = time.monotonic()
        leader.engine.kill(signal.SIGKILL)
        self.wait(lambda: answers(other), "another manager answers")
        self.seconds["leader"].append(time.monotonic() - begun)
        leader.engine.start()
        self.wait(lambda: answers(leader) and all(node["ManagerStatus"]["Reachability"] == "reachable"
                                                  for node in self.nodes()), "it is back")


def leads_to(host, service, victim):
    """Whether new connections at this host may go to the victim's tasks."""
    return any(backend["node"] == victim.name for backend in host.backends(service))


def answers(host):
    """A read that asks a leader: an old view would answer at once."""
    try:
        return host.engine.ask("GET", "/nodes", timeout=2)[0] == 200
    except OSError:
        return False


def memory_mb(host):
    """RSS and PSS of the daemon."""
    text = host.output(f"cat /proc/{daemon_pid(host)}/smaps_rollup")
    fields = {line.split(":")[0]: int(line.split()[1]) for line in text.split("\n")[1:]}
    return fields["Rss"] / 1024, fields["Pss"] / 1024


def daemon_pid(host):
    return host.output("pgrep -x fairleadd")


def print_table(seconds, goals):
    print(f"\n{'seconds':<58}{'Swarm':>8}{'median':>9}{'least':>8}{'most':>8}{'rounds':>8}{'   goal' if goals else ''}")
    for key, (name, swarm, goal) in ROWS.items():
        if values := seconds[key]:
            median = statistics.median(values)
            print(f"{name:<58}{swarm or '-':>8}{median:>9.3f}{min(values):>8.3f}{max(values):>8.3f}{len(values):>8}"
                  + (f"{goal:>7}  {'met' if median <= goal else 'MISSED'}" if goals else ""))
    print("\nSwarm's figures are not from this run: Docker Swarm 20.10 was measured once, on the developers' machine.")


def main():
    parser = argparse.ArgumentParser(prog="fairlead-bench cluster", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--goals", action="store_true", help="also print the developers' goals")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds is at least 1")
    needs.require("cluster")
    print(f"cluster, {machine_line()}", flush=True)
    seconds = {key: [] for key in ROWS}
    with Lab(hosts=3, clients=0, watch_loops=False) as lab:
        bench = Bench(lab, 1)
        time.sleep(3)
        idle = [(host.name, *memory_mb(host)) for host in lab.hosts]
        for number in range(arguments.rounds):
            bench.round_of_services(number)
        for number in range(min(arguments.rounds, 3)):
            bench.round_of_worker(number)
        seconds |= {key: values for key, values in bench.seconds.items() if values}
    with Lab(hosts=3, clients=0, watch_loops=False) as lab:
        bench = Bench(lab, 3)
        for _ in range(arguments.rounds):
            bench.round_of_leader()
        seconds["leader"] = bench.seconds["leader"]
    print_table(seconds, arguments.goals)
    print(f"\nidle, MB                    RSS    PSS   (Swarm: {SWARM_RSS_MB:.1f} RSS, dockerd and containerd)")
    for name, rss, pss in idle:
        print(f"  {name + (' manager' if name == 'host1' else ' worker'):<22}{rss:>8.1f}{pss:>7.1f}")


if __name__ == "__main__":
    main()
