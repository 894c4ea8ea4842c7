# SPDX-License-Identifier: BSD-2-Clause
"""The three kinds of backends. Namespaces and tasks are on the standbys, so that they outlive the holder."""
import asyncio
import json
import os
import pathlib
import urllib.parse

from lab import wait_for
from lab.members import START_S
from lab.mesh_reference import KEYS

from . import entry, network
from .traffic import Backend, entered

IMAGE = "idle:1"
NAMESPACE = """set -e
ip netns add {interface}
ip link add {interface} up type veth peer name eth0 address {mac} mtu 1450 netns {interface}
ip -n {interface} -batch - <<END
link set eth0 up
address add {address}/16 dev eth0
route add default via {gateway}
END
"""


class Kind:
    """start() starts the programs, and update() applies a change. describe(label) is the beginning of a backend's entry in the file."""

    def __init__(self, service):
        self.service, self.site = service, service.site

    def _run_program(self, label, path, addresses=("0.0.0.0",)):
        service = self.service
        ports = [service.ports.published]
        if service.has("port.target"):
            ports.append(service.ports.target)
        if service.has("server.port"):
            ports.append(service.ports.of_server)
        if service.has("port.published"):
            ports += [service.ports.range_first, service.ports.range_last]
        if service.row.key == "syn_cookies":
            _feign_flood(path)
        backend = service.backends[label] = Backend(label, path)
        for address in addresses:
            for port in ports:
                backend.listen(address, port)

    def _missing(self):
        return [label for label in entry.labels(self.service) if label not in self.service.backends]

    async def update(self):
        await self.start()
        await self.site.reload()


class Servers(Kind):
    def describe(self, label):
        return {"address": self.service.at(self.site.network.servers[label].ip)}

    async def start(self):
        service = self.service
        fronts = {service.front4, *network.VIPS} if service.is_direct else ()
        for label in self._missing():
            server = self.site.network.servers[label]
            self._run_program(label, server.network, [service.at(address) for address in (server.ip, *fronts)])


class Namespaces(Kind):
    def __init__(self, service):
        super().__init__(service)
        self._hosts = dict(zip(network.SERVERS, self.site.standbys * 2))

    def describe(self, label):
        host = self._hosts[label]
        high, low = divmod(self.service.number * len(network.SERVERS) + network.SERVERS.index(label), 256)
        return {"node": host.name, "address": f"10.{host.number}.{high + 1}.{low}", "mac": f"02:42:00:00:{high:02x}:{low:02x}",
                "interface": self.service.name + label, "gateway": host.gateway}

    async def start(self):
        for label in self._missing():
            host, described = self._hosts[label], self.describe(label)
            await asyncio.to_thread(host.run, NAMESPACE.format(**described))
            self._run_program(label, f"/proc/{host.spaces.pid}/root/run/netns/{described['interface']}")


class Tasks(Kind):
    """The containers only sleep. Their service is not in the file: its keys become the labels that mesh-file.md names."""

    def __init__(self, service):
        super().__init__(service)
        self._engine = self.site.standbys[0].engine
        self._placement = {"Constraints": [f"node.hostname!={self.site.holder.name}"], "MaxReplicas": 1}

    def describe(self, label):
        return {}

    def _spec(self):
        keys = self.service.entry()
        ports = [{"PublishedPort": port["published"], "TargetPort": port.get("target", port["published"]),
                  "Protocol": port.get("protocol", "tcp")} for port in keys.pop("ports", ())]
        return {"Name": keys.pop("name"),
                "Mode": {"Replicated": {"Replicas": len(keys.pop("backends"))}},
                "Labels": {f"fairlead.{KEYS['service'][key].label}": _label_text(key, value) for key, value in keys.items()},
                "TaskTemplate": {"ContainerSpec": {"Image": IMAGE}, "Placement": self._placement},
                "EndpointSpec": {"Ports": ports}}

    def create(self):
        """Returns the refusal, or None."""
        status, answer = self._engine.ask("POST", "/services/create", self._spec())
        return None if status == 201 else answer["message"]

    def _new_network(self):
        known = {backend.network for backend in self.service.backends.values()}
        filters = urllib.parse.quote(json.dumps({"service": [self.service.name]}))
        for task in self._engine.get(f"/tasks?filters={filters}"):
            for host in self.site.lab.hosts:
                path = f"/proc/{host.spaces.pid}/root/run/fairlead/netns/{task['ID']}"
                if task["Status"]["State"] in ("starting", "running") and path not in known and os.path.exists(path):
                    return path
        return None

    async def start(self):
        for label in self._missing():
            path = await asyncio.to_thread(wait_for, self._new_network, START_S, "a task starts", every=0.3)
            self._run_program(label, path)

    def _try_update(self):
        path = f"/services/{self.service.name}"
        status, found = self._engine.ask("GET", path)
        if status == 200:
            status, _ = self._engine.ask("POST", f"{path}/update?version={found['Version']['Index']}", self._spec())
        return status == 200

    async def update(self):
        await asyncio.to_thread(wait_for, self._try_update, START_S, "the service is updated", every=1)
        await self.start()


def _feign_flood(path):
    """The namespace's kernel acts as if its SYN queues were full, and has the timestamps that the node's cookies need."""
    with entered(path):
        for name in ("tcp_syncookies", "tcp_timestamps"):
            pathlib.Path("/proc/sys/net/ipv4", name).write_text("2")


def _label_text(key, value):
    if key == "timeouts":
        value = [f"{protocol}={time}" for protocol, time in value.items()]
    if isinstance(value, list):
        return ",".join(value)
    return json.dumps(value).strip('"')


KINDS = {"servers": Servers, "namespaces": Namespaces, "tasks": Tasks}
