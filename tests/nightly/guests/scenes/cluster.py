# SPDX-License-Identifier: BSD-2-Clause
"""
docs/tutorial-containers.md on two guests and a namespace. The guests then go through what a cluster meets while a client asks, and through the removal.

    client1 (namespace)      host1, virtio-net      host2, e1000e          host3 (namespace)
    10.99.0.101              10.99.0.1              10.99.0.2              10.99.0.3
"""
import hashlib
import json
import re
import urllib.parse

from kernels.guest import INTERPRETER, processor
from lab.load import Load

from .. import package
from ..guest import Card, Hardware

GUESTS = 2
WEB, UPLOADS, OWN = 8000, 8001, 9001
REPLICAS = 3  # after the page
WANTED = urllib.parse.quote(json.dumps({"service": ["web"], "desired-state": ["running"]}))
UPLOAD = bytes(range(256)) * 40960  # 10 MB
MESH_S_MAX = 900  # the BPF verifier needs minutes of an interpreted CPU
# Such a guest stands still for seconds, and several managers lose their leader after half a second.
IS_INTERPRETED = processor() == INTERPRETER


class Cluster:
    def __init__(self, stage):
        self.stage, self.client = stage, stage.client
        self.first, self.second = stage.guest(1), stage.guest(2, Hardware(cards=(Card("e1000e"),)))
        self.third, self.nodes = stage.native_host(3), 3
        self.load = Load(self.client, [], requests=4, parallel=2, every_s=1, patience_s=120)
        self.maintenance, self.before = stage.page("docs/maintenance.md"), {}

    @property
    def guests(self):
        return list(self.stage.guests.values())

    def under_load(self, scene, guests, change, **options):
        self.stage.under_load(scene, self.load, [f"{guest.ip}:{WEB}" for guest in guests], change, **options)

    # -- states ------------------------------------------------------------------------------------
    def tasks(self):
        return self.first.get("/tasks?filters=" + WANTED)

    def wait_tasks(self):
        self.stage.wait(lambda: [task["Status"]["State"] for task in self.tasks()] == ["running"] * REPLICAS,
                        f"{REPLICAS} tasks of web run", lambda: self.first.docker("service ps --no-trunc web", check=False))

    def wait_nodes(self, managers=1):
        def settled():
            nodes = self.first.get("/nodes")
            return ([node["Status"]["State"] for node in nodes] == ["ready"] * self.nodes
                    and [node["ManagerStatus"]["Reachability"] for node in nodes if "ManagerStatus" in node] == ["reachable"] * managers)
        self.stage.wait(settled, f"all nodes are ready, with {managers} managers", lambda: self.first.docker("node ls", check=False))

    def wait_mesh(self, *guests):
        """Until the daemons that run now have attached their programs."""
        for guest in guests:
            said = self.stage.wait(lambda: dict(guest.get("/info")["DriverStatus"]).get("Routing Mesh"),
                                   f"{guest.name} has its routing mesh", guest.journal, MESH_S_MAX)
            self.stage.say(f"{guest.name}: {said}")

    def wait_answers(self, *guests):
        for guest in guests:
            self.stage.wait_answers(guest, WEB)

    # -- the page ----------------------------------------------------------------------------------
    def install(self):
        self.before = package.install(self.stage, self.guests)
        self.stage.each(self.guests, lambda guest: self.stage.type(guest, "for image in *.tar; do docker load -i $image; done"))

    def follow_page(self):
        stage, first, third = self.stage, self.first, self.third
        page = stage.page("docs/tutorial-containers.md")

        def founded(said):
            page.variables["TOKEN"] = re.search(r"SWMTKN-\S+", said)[0]
            stage.type(first, "docker swarm update --dispatcher-heartbeat 30s  # for interpreted CPUs")

        def joined(_):
            self.wait_mesh(*self.guests)
            stage.wait(lambda: third.engine.get("/info")["DriverStatus"], "host3 has its routing mesh", third.engine.log)
            self.wait_nodes()

        def promoted(_):
            self.wait_nodes(managers=3)
            if IS_INTERPRETED:
                stage.wait(lambda: stage.type(first, "docker node demote host2 host3  # for interpreted CPUs"), "host1 is the only manager")
                self.wait_nodes()

        def demoted(_):
            self.wait_nodes(managers=1 if IS_INTERPRETED else 2)
            stage.wait(lambda: not third.engine.get("/info")["Swarm"]["ControlAvailable"], "host3 is a worker")

        def removed(_):
            third.close()
            self.nodes = 2
            stage.type(first, "docker node demote host2")
            self.wait_nodes()
        count = page.follow({
            ("Create a cluster", 0): founded,
            ("Create a cluster", 1): joined,
            ("Create a cluster", 2): promoted,
            ("Run a service", 0): lambda _: self.wait_answers(*self.guests),
            ("Run a service", 1): lambda _: self.load.ask(*(f"{guest.ip}:{WEB}" for guest in self.guests)),
            ("Scale, update and roll back", 0): lambda _: stage.judge_load("scale, update and roll back", self.load),
            ("Take a node out of service", 0): lambda _: stage.wait(lambda: not third.engine.get("/containers/json"), "host3 has no task"),
            ("Take a node out of service", 1): demoted,
            ("Take a node out of service", 3): removed,
        })
        self.wait_mesh(first)
        self.wait_tasks()
        stage.judge("docs/tutorial-containers.md", True, f"{count} blocks typed")

    # -- traffic -----------------------------------------------------------------------------------
    def each_address(self, scene):
        self.wait_answers(*self.guests)
        rounds = [self.client.flows(f"{guest.ip}:{WEB}", 40, parallel=4, path="/word", timeout=300, wait_ms=60000) for guest in self.guests]
        words = [word.split(",") for flows in rounds for word in flows.answers]
        lost, tasks, seen = sum(flows.failed for flows in rounds), {word[0] for word in words}, {word[1] for word in words}
        self.stage.judge(scene, not lost and seen == {self.client.ip} and len(tasks) == REPLICAS,
                         f"{40 * len(rounds)} requests, {lost} lost; {len(tasks)} tasks saw the client as {', '.join(sorted(seen))}")

    def uploads(self):
        """10 MB through each node, to tasks on both. The tasks have `call`, for the next scene."""
        self.stage.type(self.first, f"docker service create -d --name uploads --mode global -p {UPLOADS}:80 --stop-grace-period 0s "
                                    "--mount type=bind,source=/root/call,target=/bin/call uploads")
        path, wanted = self.stage.lab.dir / "upload", hashlib.md5(UPLOAD).hexdigest()
        path.write_bytes(UPLOAD)
        self.stage.wait(lambda: all(self.container(guest, "uploads") for guest in self.guests), "uploads runs on both nodes")
        for guest in self.guests:
            url = f"http://{guest.ip}:{UPLOADS}/cgi-bin/sum"
            self.stage.wait(lambda: self.client.curl(url, "-f", "--data-binary", "x", check=False, timeout=30), f"{url} answers",
                            lambda: self.first.docker("service ps --no-trunc uploads", check=False))
            said = [self.client.curl(url, "-H", "Expect:", "--data-binary", f"@{path}", check=False, timeout=300) for _ in range(4)]
            whole = sum(wanted in text for text in said)
            self.stage.judge(f"uploads of 10 MB through {guest.name}", whole == 4, f"{whole} of 4 whole")

    @staticmethod
    def container(guest, name):
        return next((found["Id"] for found in guest.get("/containers/json") if found["Names"][0].startswith(f"/{name}")), None)

    def confined(self):
        """AppArmor, which Debian's kernel has, sees what no system call filter does: the family in a socketcall."""
        guest, task = self.first, self.container(self.first, "uploads")
        said = [guest.get(f"/containers/{task}/json")["AppArmorProfile"],
                *guest.docker(f"exec {task} sh -c 'cat /proc/self/attr/current; call socketcall:1 socketcall:38'").splitlines()]
        self.stage.judge("AppArmor", "name=apparmor" in guest.get("/info")["SecurityOptions"] and said == [
            "docker-default", "fairlead-default (enforce)", "0", "EACCES"], ", ".join(said))

    def restart_firewall(self):
        """Debian's firewall service flushes all rules. Tasks must reach the outside again."""
        for guest in self.guests:
            self.stage.type(guest, "systemctl restart nftables")
            ping = f"docker exec {self.container(guest, 'uploads')} ping -c 1 -W 5 {self.client.ip}"
            self.stage.wait(lambda: guest.run(ping), f"a task of {guest.name} reaches the client", lambda: guest.run("nft list ruleset"))

    # -- upgrades and outages ----------------------------------------------------------------------
    def upgrade(self):
        def containers():
            return {(found["Id"], guest.get(f"/containers/{found['Id']}/json")["State"]["Pid"])
                    for guest in self.guests for found in guest.get("/containers/json")}

        def node_by_node():
            for guest in self.guests:
                package.upgrade(self.stage, guest)
                self.wait_nodes()
            self.wait_mesh(*self.guests)
        before = containers()
        self.under_load("upgrade of the package, node by node", self.guests, node_by_node)
        self.stage.judge("containers through the upgrade", containers() == before,
                         f"{len(containers() & before)} of {len(before)} have the same process")

    def reboot_with_late_uplink(self, guest):
        """The network starts only when the daemon has failed to start a container with a restart policy."""
        def own():
            return guest.get("/containers/own/json")["State"]

        def reboot():
            self.stage.type(guest, "systemctl mask systemd-networkd.service systemd-networkd.socket systemd-networkd-wait-online")
            guest.reboot()
            errors.append(self.stage.wait(lambda: own()["Error"], "the container has an error", guest.journal))
            self.stage.type(guest, "systemctl unmask systemd-networkd.service systemd-networkd.socket\nsystemctl start systemd-networkd")
            self.wait_mesh(guest)
            self.wait_nodes()
            self.wait_tasks()
        errors = []
        self.under_load(f"reboot of {guest.name}", [self.first], reboot)
        self.stage.wait_answers(guest, OWN)
        self.stage.judge("--restart always after a reboot with a late uplink", own()["Running"] and not own()["Error"],
                         f'it answers; State.Error was "{errors[0]}"')

    def power_cut(self, guest):
        self.stage.say(f"{guest.name} loses its power")
        guest.power_cut()
        guest.power_on()
        guest.wait_boot()
        self.wait_mesh(guest)
        self.wait_nodes()
        self.wait_tasks()

    # -- removal -----------------------------------------------------------------------------------
    def run_own(self, guest, *options):
        self.stage.type(guest, f"docker run -d --name own --restart always {' '.join(options)} nginx")

    def remove(self, guest):
        """A node that is still in the cluster, with tasks and a container of its own."""
        def change():
            self.stage.type(guest, "apt-get remove -y fairlead fairlead-balancer")
            self.wait_tasks()
        self.under_load(f"apt remove on {guest.name}, seen through host1", [self.first], change)
        package.judge_left(self.stage, f"apt remove on {guest.name}", guest, self.before[guest] | {package.ENABLED}, WEB)
        package.purge(self.stage, guest)

    def remove_by_the_manual(self, guest):
        self.run_own(guest, f"-p {OWN}:80")
        self.maintenance.type("Leave the cluster", on=[guest])
        self.maintenance.type("Remove the package", on=[guest])
        package.judge_left(self.stage, f"docs/maintenance.md's removal on {guest.name}, with docker run", guest, self.before[guest], OWN)


def play(stage):
    cluster = Cluster(stage)
    first, second = cluster.first, cluster.second
    cluster.install()
    cluster.load.start()
    try:
        cluster.follow_page()
        cluster.each_address("every address")
        cluster.uploads()
        cluster.confined()
        cluster.under_load("systemctl restart nftables", cluster.guests, cluster.restart_firewall)
        cluster.run_own(second, f"-p {OWN}:80")
        cluster.upgrade()
        stage.each(cluster.guests, lambda guest: package.doctor(stage, guest))
        cluster.reboot_with_late_uplink(second)
        cluster.under_load("power cut of host1, the only manager", [second], lambda: cluster.power_cut(first), may_lose=True)
        cluster.each_address("every address, after all that")
        cluster.remove(second)
    finally:
        cluster.load.end()
    stage.retire(second)
    cluster.remove_by_the_manual(first)
