#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Three nodes whose daemons are killed at random moments (-9, manager and agents) while services are created, scaled,
updated and removed, and the cluster itself is changed. Now and then a container's monitor or crun is killed too, mostly
in the middle of a start. Afterwards

- no daemon has ended by itself;
- what is wanted, what runs and what is in every node's tables are the same;
- the tasks of services that nobody touched are the very ones that they were (unless, by the seed, nodes are written off
  after 3 s of silence, as is the default, and some deserve it);
- no more tasks have failed than monitors and cruns were killed;
- when all services are removed nothing is left of them, and their ports serve new ones.

    cluster_faults.py [--seconds 600] [--managers 3] [--seed N]

Prints its seed and how much happened. Exit status 1 with the reason if anything did not hold.
"""
import argparse
import base64
import collections
import json
import pathlib
import random
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from cluster_judge import Wrong, leftovers, settle, traces, wanted_and_running  # noqa: E402
from lab import Lab, image  # noqa: E402

SERVICES_MAX, REPLICAS_MAX = 6, 5
PORTS = range(8000, 8008)
CALM = {"calm": 8100, "calm-everywhere": 8101}  # services that nobody touches
SECOND = 10 ** 9
HEALTH = {"Test": ["CMD", "/bin/busybox", "true"], "Interval": SECOND // 2, "Timeout": 5 * SECOND, "Retries": 3}
# A process of a start that is under way, or else any monitor; not of those who are spared.
SLAY = """for round in $(seq 40); do
    found=$(pgrep -af -- '{pattern}' | grep -vE '{spared}' | cut -d' ' -f1 | shuf -n 1)
    [ -n "$found" ] && kill -9 $found 2> /dev/null && echo $found && exit
    sleep 0.02
done"""


def spec(name, replicas, port, **container):
    """replicas None: one on each node."""
    return {"Name": name, "Mode": {"Global": {}} if replicas is None else {"Replicated": {"Replicas": replicas}},
            "EndpointSpec": {"Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": port}]},
            "UpdateConfig": {"Parallelism": 2, "Monitor": SECOND // 10, "FailureAction": "continue"},
            "TaskTemplate": {"ContainerSpec": {"Image": "nginx:latest", **container},
                             "RestartPolicy": {"Condition": "any", "Delay": 0}}}


class Cluster:
    def __init__(self, lab, managers):
        self.lab = lab
        archive = image.nginx(lab.dir / "nginx.tar", lab.tools / "rootfs")
        for host in lab.hosts:
            host.engine.start()
            host.docker("load", "-i", archive)
        first = lab.hosts[0]
        first.docker("swarm", "init")
        tokens = first.engine.get("/swarm")["JoinTokens"]
        for number, host in enumerate(lab.hosts[1:], 2):
            host.docker("swarm", "join", "--token", tokens["Manager" if number <= managers else "Worker"],
                        f"{first.ip}:2377")
        self.managers = lab.hosts[:managers]

    def ask(self, method, path, body=None):
        """Of whichever manager answers; None if none does now."""
        for host in self.managers:
            try:
                return host.engine.ask(method, path, body, timeout=8)
            except OSError:
                continue
        return None

    def make(self, what, body):
        """The ID of a new object."""
        status, answer = self.ask("POST", f"/{what}/create", body)
        if status != 201:
            raise Wrong(f"{what}: {status} {answer}")
        return answer["ID"]


class User(threading.Thread):
    """Creates, scales, updates and removes services, changes the cluster, and looks for tasks that have failed."""

    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.cluster, self.random, self.ends = cluster, random.Random(seed), False
        self.counts, self.failed, self.error = collections.Counter(), {}, None
        text = base64.b64encode(b"a word").decode()
        self.files = {kind: cluster.make(f"{kind.lower()}s", {"Name": kind, "Data": text})
                      for kind in ("Secret", "Config")}

    def run(self):
        number = 0
        try:
            while not self.ends:
                number += 1
                self.look()
                self.step(number)
                time.sleep(self.random.uniform(0.05, 0.6))
        except Exception as error:  # the main thread tells it
            self.error = error

    def look(self):
        answer = self.cluster.ask("GET", "/tasks")
        for task in answer[1] if answer and answer[0] == 200 else ():
            if task["Status"]["State"] in ("failed", "rejected", "orphaned", "complete"):
                self.failed[task["ID"]] = task["Status"]

    def container(self, number):
        """What a task is made of, besides its image: each of it is something that could be left."""
        parts = {"Env": [f"CHANGE={number}"]}
        for kind, object_id in self.files.items():
            if self.random.random() < 0.4:
                parts[kind + "s"] = [{kind + "ID": object_id, kind + "Name": kind,
                                      "File": {"Name": f"/run/{kind}", "UID": "0", "GID": "0", "Mode": 0o444}}]
        if self.random.random() < 0.4:
            parts["Mounts"] = [{"Type": "volume", "Target": "/data", "Source": self.random.choice(("data", ""))},
                               {"Type": "tmpfs", "Target": "/scratch"}]
        if self.random.random() < 0.4:
            parts["Healthcheck"] = HEALTH
        return parts

    def step(self, number):
        answer = self.cluster.ask("GET", "/services")
        if not answer or answer[0] != 200:
            return
        services = [service for service in answer[1] if service["Spec"]["Name"] not in CALM]
        if self.random.random() < 0.1:
            self.change_cluster()
        elif len(services) < SERVICES_MAX and (not services or self.random.random() < 0.4):
            used = {port["PublishedPort"] for service in services for port in service["Spec"]["EndpointSpec"]["Ports"]}
            self.do("created", "POST", "/services/create",
                    spec(f"s{number}", self.random.randint(1, REPLICAS_MAX),
                         self.random.choice([port for port in PORTS if port not in used]), **self.container(number)))
        else:
            self.change(self.random.choice(services), number)

    def change(self, service, number):
        if self.random.random() < 0.35:
            self.do("removed", "DELETE", f"/services/{service['ID']}")
            return
        wanted = service["Spec"]
        if self.random.random() < 0.5:
            wanted["Mode"]["Replicated"]["Replicas"] = self.random.randint(0, REPLICAS_MAX)
        else:
            wanted["TaskTemplate"]["ContainerSpec"] = {"Image": "nginx:latest", **self.container(number)}
        self.do("changed", "POST", f"/services/{service['ID']}/update?version={service['Version']['Index']}", wanted)

    def change_cluster(self):
        """New tokens, or a new authority and with it new certificates for all."""
        answer = self.cluster.ask("GET", "/swarm")
        if not answer or answer[0] != 200:
            return
        wanted, what = answer[1]["Spec"], "&rotateWorkerToken=1&rotateManagerToken=1"
        if self.random.random() < 0.5:
            wanted["CAConfig"]["ForceRotate"] = wanted["CAConfig"].get("ForceRotate", 0) + 1
            what = ""
        self.do("swarm updates", "POST", f"/swarm/update?version={answer[1]['Version']['Index']}{what}", wanted)

    def do(self, what, method, path, body=None):
        answer = self.cluster.ask(method, path, body)
        if answer and answer[0] in (200, 201):
            self.counts[what] += 1


def be_patient(cluster):
    """No node is written off for less than half a minute of silence: then no mere kill may cost a task."""
    swarm = cluster.ask("GET", "/swarm")[1]
    swarm["Spec"]["Dispatcher"]["HeartbeatPeriod"] = 50 * SECOND
    status, answer = cluster.ask("POST", f"/swarm/update?version={swarm['Version']['Index']}", swarm["Spec"])
    if status != 200:
        raise Wrong(f"swarm update: {status} {answer}")


def check_daemons(lab):
    """The killer's next restart would hide a crash."""
    for host in lab.hosts:
        if not host.engine.running:
            raise Wrong(f"the daemon of {host.name} ended by itself, with {host.engine.process.returncode}")


class Killer:
    def __init__(self, lab, seed, spared):
        self.lab, self.random, self.spared = lab, random.Random(seed), "|".join(spared)
        self.counts = collections.Counter()

    def step(self):
        time.sleep(self.random.uniform(0.1, 1.5))
        victim = self.random.choice(self.lab.hosts)
        if self.random.random() < 0.2:
            self.slay(victim)
        check_daemons(self.lab)
        if self.random.random() < 0.9:
            victim.engine.kill()
            self.counts["daemons killed"] += 1
            time.sleep(self.random.choice((0, 0, 0.2, 1)))
            victim.engine.start()

    def slay(self, host):
        what, pattern = self.random.choice((("cruns", "run --[d]etach"), ("monitors", "[f]airlead-shim")))
        if host.output(SLAY.format(pattern=pattern, spared=self.spared), check=False):
            self.counts[f"{what} killed"] += 1


def calm_tasks(cluster):
    """{task: its container} of the services that nobody touches."""
    ids = {service["ID"] for service in cluster.ask("GET", "/services")[1] if service["Spec"]["Name"] in CALM}
    return {task["ID"]: task["Status"]["ContainerStatus"]["ContainerID"] for task in cluster.ask("GET", "/tasks")[1]
            if task["ServiceID"] in ids and task["DesiredState"] == "running"}


def remove_all(cluster, before):
    for service in cluster.ask("GET", "/services")[1]:
        cluster.ask("DELETE", f"/services/{service['ID']}")
    settle(lambda: leftovers(cluster.lab, before), "nothing is left of removed services")


def reuse_ports(cluster):
    """Each port that was published serves again, on every node."""
    ports = (*PORTS, *CALM.values())
    again = spec("again", 3, 0)
    again["EndpointSpec"]["Ports"] = [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": port} for port in ports]
    cluster.make("services", again)
    settle(lambda: wanted_and_running(cluster), "a new service on the old ports runs")
    for host in cluster.lab.hosts:
        cluster.lab.client.curl(f"http://{host.ip}:[{ports[0]}-{ports[len(PORTS) - 1]}]/", "-f")
        cluster.lab.client.curl(f"http://{host.ip}:[{min(CALM.values())}-{max(CALM.values())}]/", "-f")


def run(seconds, managers, seed, say=lambda text: None):
    """Returns what happened, or raises Wrong."""
    patient = random.Random(seed).random() < 0.7
    with Lab(hosts=3, clients=1) as lab:
        cluster = Cluster(lab, managers)
        before = traces(lab)
        if patient:
            be_patient(cluster)
        cluster.make("services", spec("calm", 3, CALM["calm"], Healthcheck=HEALTH))
        cluster.make("services", spec("calm-everywhere", None, CALM["calm-everywhere"]))
        settle(lambda: wanted_and_running(cluster), "the first services run")
        calm = calm_tasks(cluster)
        user, killer = User(cluster, seed + 1), Killer(lab, seed, calm.values())
        user.start()
        end = time.monotonic() + seconds
        try:
            while time.monotonic() < end and not user.error:
                killer.step()
            user.ends = True
            user.join()
            if user.error:
                raise user.error
            check_daemons(lab)
            settle(lambda: wanted_and_running(cluster), "wanted state = running state = tables")
            user.look()
            if patient and calm != (now := calm_tasks(cluster)):
                raise Wrong(f"tasks that nobody touched were replaced: {calm} are now {now}")
            slain = killer.counts["cruns killed"] + killer.counts["monitors killed"]
            if len(user.failed) > slain:
                raise Wrong(f"{len(user.failed)} tasks failed, where {slain} were killed: {user.failed}")
            remove_all(cluster, before)
            reuse_ports(cluster)
            remove_all(cluster, before)
        except BaseException:
            say(lab)
            raise
        return {"patient": patient, **killer.counts, **user.counts, "tasks failed": len(user.failed)}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--managers", type=int, default=3)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--logs", type=pathlib.Path, help="where the daemons' logs go if something did not hold")
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}", flush=True)

    def keep_logs(lab):
        for host in lab.hosts if arguments.logs else ():
            arguments.logs.mkdir(parents=True, exist_ok=True)
            (arguments.logs / f"{host.name}.log").write_text(host.engine.log())
            (arguments.logs / f"{host.name}.mesh").write_text(host.output("cat /run/fairlead/names") + "\n" +
                                                              host.fairlead("services", "--json"))
    try:
        print(json.dumps(run(arguments.seconds, arguments.managers, arguments.seed, keep_logs)))
    except Wrong as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
