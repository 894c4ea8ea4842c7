# SPDX-License-Identifier: BSD-2-Clause
"""
A dedicated NIC: the set-up of docs/dpdk-nic.md on a guest, which then joins a cluster as an entry node without tasks.

    client1 (namespace)      host1 (guest): virtio-net, later e1000e, on VFIO      host2 (namespace): manager, web
    10.99.0.101              fl0 10.99.0.1                                         10.99.0.2
"""
import json
import subprocess

from lab import image
from lab.tools import BUILD

from ..guest import Card, Hardware

GUESTS = 1
PORT = 8000
VIRTIO, E1000E = 0, 1
HARDWARE = Hardware(cards=(Card(queues=2), Card("e1000e")), cpus=2, memory_mib=1536, iommu=True)
DRIVERS = ("librte-net-virtio23", "librte-net-e1000-23")  # in place of all that the package recommends
PROGRAMS = ("agent/daemon/fairleadd", "agent/cli/fairlead", "agent/container/fairlead-shim")
SETTINGS = "/etc/fairlead/daemon.json"
IDLE = "--idle 2000"  # an interpreted CPU that polls would starve the other guests
ROUTE = "192.0.2.0/24 via 10.99.0.101 dev fl0"
# qemu loads the guest's kernel without GRUB. This stand-in checks that the page asks for what qemu passes.
UPDATE_GRUB = """#!/bin/sh -e
. /etc/default/grub.d/*.cfg
test -n "$GRUB_CMDLINE_LINUX"
grep -qF -- "$GRUB_CMDLINE_LINUX" /proc/cmdline
"""


class Entry:
    def __init__(self, stage):
        self.stage, self.page = stage, stage.page("docs/dpdk-nic.md")
        self.guest = stage.guest(1, HARDWARE, ("fairlead", "fairlead-balancer", "fairlead-dpdk"), ("driverctl", *DRIVERS))
        self.manager = stage.lab.add_host(2)

    def shown(self):
        return json.loads(self.guest.run("fairlead dataplane show --json"))

    def evidence(self):
        return self.guest.journal() + "\n" + self.guest.run("tail -n 20 /run/fairlead/dpdk.log; ip address; ip route", check=False)

    def wait_forwarder(self, other_than=None):
        def runs():
            found = self.shown()["dpdk"]
            return found if found and found["pid"] != other_than else None
        return self.stage.wait(runs, "a new forwarder runs", self.evidence)

    def traffic(self):
        """Returns whether all requests were answered, through DPDK and with the client's address, and words for that."""
        self.stage.wait_answers(self.guest, PORT)
        before = self.wait_forwarder()
        flows = self.stage.client.flows(f"{self.guest.ip}:{PORT}", 50, parallel=4, path="/word", timeout=300, wait_ms=60000)
        sent = self.wait_forwarder()["sent"] - before["sent"]
        seen = {word.split(",")[1] for word in flows.answers}
        return (not flows.failed and sent >= 50 * 6 and seen == {self.stage.client.ip},
                f"50 requests, {flows.failed} lost, {sent} frames sent by {before['description']}")

    def set_arguments(self, card, more=""):
        arguments = f"--device {self.guest.pci(card)}{more} --kernel net_tap0 --huge {IDLE}"
        self.stage.type(self.guest, f"jq '.dpdk = \"{arguments}\"' {SETTINGS} > new.json\nmv new.json {SETTINGS}\n"
                                    "systemctl restart fairleadd")

    def reboot(self, scene):
        state = self.guest.reboot()
        self.wait_forwarder()
        said = self.page.type("Check the result", on=[self.guest]) if state == "running" else self.guest.run("systemctl --failed")
        self.stage.wait(lambda: self.stage.client.ping(self.guest.ip), "the node answers a ping", self.evidence)
        waited = self.guest.run("systemd-analyze blame | awk '/networkd-wait-online/ {NF--; print}'")
        self.stage.judge(scene, state == "running" and "driver     dpdk" in said,
                         f"the system is {state} and answers; it waited {waited} for the network")

    def follow_page(self):
        stage, guest = self.stage, self.guest
        stage.unpack(guest)
        guest.write("/usr/local/sbin/update-grub", UPDATE_GRUB)
        guest.run("chmod +x /usr/local/sbin/update-grub; rm /etc/systemd/network/10-card1.network")
        names = [word.split("=")[0] for word in self.page.under("Name the NIC and the addresses")[0].text.split()]
        self.page.variables = dict(zip(names, (guest.pci(VIRTIO), f"{guest.ip}/24", stage.client.ip), strict=True))
        for heading in ("Install the packages", "Enable the IOMMU", "Reserve hugepages", "Bind the NIC", "Create the tap",
                        "Configure the daemon"):
            self.page.type(heading, on=[guest])
        guest.run(f"sed -i 's/--huge/& {IDLE}/' {SETTINGS}")
        self.reboot("docs/dpdk-nic.md, outside a cluster")

    def start_manager(self):
        subprocess.run(["ninja", "-C", BUILD, *PROGRAMS], check=True, stdout=subprocess.DEVNULL)
        manager, lab = self.manager, self.stage.lab
        manager.engine.start(timeout=60)
        manager.docker("load", "-i", image.nginx(lab.dir / "nginx.tar", lab.tools / "rootfs"))
        manager.docker("swarm", "init")
        manager.docker("service", "create", "-d", "--name=web", "--constraint=node.role==manager", "-p", f"{PORT}:80", "nginx")

    def join(self):
        token = self.manager.engine.get("/swarm")["JoinTokens"]["Worker"]
        self.stage.type(self.guest, f"fairlead swarm join --token {token} {self.manager.ip}:2377")
        self.stage.judge("virtio on VFIO joins and forwards", *self.traffic())

    def replace(self, scene, change):
        """change(pid) ends the forwarder. Another one must forward, and the routes must stay."""
        self.guest.run(f"ip route replace {ROUTE}")
        pid = self.wait_forwarder()["pid"]
        change(pid)
        self.wait_forwarder(other_than=pid)
        routes = self.guest.run("ip route")
        kept = ROUTE in routes and "default via" in routes
        good, words = self.traffic()
        self.stage.judge(scene, good and kept, f"routes {'kept' if kept else 'LOST'}; {words}")

    def other_card(self):
        """The daemon is told of it before it is bound."""
        stage, guest = self.stage, self.guest
        self.set_arguments(E1000E)
        why = stage.wait(lambda: (why := self.shown()["dpdk_error"]) and "is bound to e1000e" in why and why,
                         "dataplane show gives the reason", self.evidence)
        stage.judge("a NIC that is not bound", "receives nothing" in why and f"WARNING: {why}" in guest.get("/info")["Warnings"], why)
        stage.type(guest, f"driverctl set-override {guest.pci(E1000E)} vfio-pci")
        self.wait_forwarder()
        for machine in (stage.client, self.manager):
            machine.run(f"ip neighbour flush to {guest.ip}", check=False)  # it fails if traffic brings the entry back
        mac = guest.run("cat /sys/class/net/fl0/address")
        good, words = self.traffic()
        stage.judge("e1000e on VFIO", good and mac == guest.mac(E1000E), f"fl0 has {mac}; {words}")


def play(stage):
    entry = Entry(stage)
    guest = entry.guest
    entry.follow_page()
    entry.start_manager()
    entry.join()
    entry.replace("forwarder ended", lambda pid: stage.type(guest, f"kill {pid}"))
    entry.replace("forwarder killed", lambda pid: stage.type(guest, f"kill -9 {pid}"))
    entry.replace("changed arguments", lambda _: entry.set_arguments(VIRTIO, ",vectorized=0 --queues 2"))
    entry.replace("upgrade of the packages", lambda _: stage.type(guest, "apt-get install -y ./next/*.deb"))
    entry.other_card()
    entry.reboot("reboot in the cluster")
    stage.judge("traffic after the reboot", *entry.traffic())
