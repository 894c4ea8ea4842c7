# SPDX-License-Identifier: BSD-2-Clause
"""A site: the nodes of one mode and hook, the file that all its services share, and the loss of the holder."""
import asyncio
import itertools
import json
import re

from lab import wait_for
from lab.announced import announced
from lab.members import START_S

from . import modes, network, rules

COPY_S = 3  # failover.md promises nothing for a connection that is younger than two seconds


class Site:
    """services: those in the file. holder, standbys: as of the last time that the site settled."""

    def __init__(self, lab, mode, hook, build):
        self.lab, self.hook = lab, hook
        self.network = network.Network(lab)
        self.mode = modes.BY_NAME[mode](lab, hook, build)
        self.families = [family for family in rules.FAMILIES if not rules.matching(rules.IMPOSSIBLE, {hook, family})]
        self.hosts = list(lab.hosts)
        self.holder, self.standbys = None, []
        self.services = []
        self.numbers = itertools.count()
        self.clients = itertools.cycle(network.CLIENT_NUMBERS)
        self.free_addresses = iter(network.FREE)
        self.has_failed_over = asyncio.Event()
        self._loading = asyncio.Lock()
        self._next_reload = None

    def start(self):
        self.mode.start(self._mesh([]))
        self._insist(self._mesh([]))
        self.settle()

    # -- the file --------------------------------------------------------------------------------
    def _all(self, *addresses):
        return [network.in_family(family, address) for family in self.families for address in addresses]

    def _anchors(self):
        """Whatever rows the site has, one node holds the addresses of both families, and each has a floating source."""
        servers = [{"address": address} for address in self._all(self.network.servers["a"].ip)]
        return [{"name": "anchor", "addresses": self._all(network.FRONT), "announce": "arp", "sources": self._all(network.FLOATING),
                 "ports": [{"published": 80}], "backends": servers},
                {"name": "anchor-routed", "sources": self._all(*network.FLOATING_OF_NODES), "ports": [{"published": 81}], "backends": servers}]

    def _mesh(self, services):
        return {"vips": self._all(*network.VIPS, *network.OWN, network.UNANNOUNCED),
                "floating": self._all(network.GATEWAY, network.FLOATING, *network.FLOATING_OF_NODES),
                "services": self._anchors() + [service.entry() for service in services]}

    def offer(self, service):
        """To one node, before the others are admitted. Returns as a mode's load()."""
        if service.has("tasks"):
            refusal = service.kind.create()
            return not refusal, refusal or ""
        return self.mode.load(self._mesh([service]), self.standbys[:1])

    def admit(self, services):
        """Loads all that the product takes. Returns the refusals of the others, by service."""
        self.services, refusals = list(services), {}
        for hosts in (self.standbys[:1], self.hosts):
            while True:
                is_loaded, said = self.mode.load(self._mesh(self.services), hosts)
                if is_loaded:
                    break
                culprit = self._named_in(said)
                self.services.remove(culprit)
                refusals[culprit] = said
        return refusals

    def _named_in(self, refusal):
        position = re.search(r"services\[(\d+)\]", refusal)
        for index, service in enumerate(self.services, len(self._anchors())):
            is_named = int(position[1]) == index if position else service.name in refusal
            if is_named:
                return service
        raise RuntimeError(f"the file is refused: {refusal}")

    def _insist(self, mesh):
        """A cluster refuses changes while it elects a leader."""
        said = []

        def attempt():
            is_loaded, text = self.mode.load(mesh, self.hosts)
            said.append(text)
            return is_loaded
        try:
            wait_for(attempt, START_S / 3, "the file is loaded", every=1)
        except TimeoutError as error:
            raise TimeoutError(f"{error}: {said[-1]}") from None

    async def reload(self):
        """Probes that ask at about the same time share one."""
        if not self._next_reload:
            self._next_reload = asyncio.create_task(self._reload())
        await self._next_reload

    async def _reload(self):
        await asyncio.sleep(0.5)
        async with self._loading:
            self._next_reload = None
            self.services.append(self.services.pop(0))
            await asyncio.to_thread(self._insist, self._mesh(self.services))

    # -- the nodes -------------------------------------------------------------------------------
    def _find_holder(self):
        held = {host: {address for address, row in announced(host).items() if row["state"] == "holder"} for host in self.hosts}
        tied = {*self._all(network.FRONT, network.GATEWAY, network.FLOATING)}
        others = {*self._all(*network.FLOATING_OF_NODES), *(service.front for service in self.services if service.is_announced)}
        if any(sum(address in own for own in held.values()) != 1 for address in tied | others):
            return None
        return next((host for host in self.hosts if tied <= held[host]), None)

    def settle(self):
        self.holder = wait_for(self._find_holder, START_S, "each address has one holder", every=0.5)
        self.standbys = [host for host in self.hosts if host is not self.holder]

    def _have_same_flows(self):
        names = {service.name for service in self.services if service.survives and not service.is_done and service.has("servers")}

        def open_connections(host):
            return sum(row["active"] for row in json.loads(host.fairlead("backends", "--json")) if row["service"] in names)
        return len(set(map(open_connections, self.hosts))) == 1

    def _cut_power(self):
        wait_for(self._have_same_flows, START_S, "the standbys have the flows", every=0.5)
        self.settle()
        self.confirm_hook()
        self.hosts.remove(self.holder)
        self.lab.switch.run(["ip", "link", "delete", self.holder.name])
        self.lab.power_off(self.holder)
        self.settle()

    async def fail_over(self):
        await asyncio.sleep(COPY_S)
        await asyncio.to_thread(self._cut_power)
        self.has_failed_over.set()

    def confirm_hook(self):
        """The kernel would stand in for a forwarder that has failed, and tc for XDP."""
        shown = json.loads(self.holder.fairlead("dataplane", "show", "--json"))
        if shown.get("dpdk"):
            hook = "dpdk"
        elif "prog/xdp" in self.holder.output(["ip", "link", "show", self.holder.uplink]):
            hook = "xdp"
        else:
            hook = "tc"
        if hook != self.hook:
            raise RuntimeError(f"{self.holder.name} forwards by {hook}, and not by {self.hook}")
        phase = "after" if self.has_failed_over.is_set() else "before"
        has_had_traffic = any(service.has("servers", phase) for service in self.services)
        if hook == "dpdk" and has_had_traffic and not shown["dpdk"]["sent"]:
            raise RuntimeError(f"{self.holder.name}: the forwarder runs, but has sent nothing")
