# SPDX-License-Identifier: BSD-2-Clause
"""A lineserver service on all of a lab's hosts, in a cluster or in static mode, and the changes that tests make to it."""
import signal
import time

from . import bundle, image
from .connections import Connections
from .machine import CommandError, endpoint, twin
from .waiting import wait_for

PORT = 7000
SERVICE = "lines"
VIP = "192.0.2.10"
VIP6 = twin(VIP)
PSEUDO = "240.0.0.0/6"  # IPv6 clients, as a task sees them by IPv4
SETTLE_S = 60
AWAY_S = 1  # of a daemon that restarts: long enough for the leader to miss it
CONNECTIONS = 300
SCALE_STEPS = (8, 4, 6, 10, 5, 8, 4, 12, 6, 9, 4)


def found_cluster(lab, managers):
    """Starts each host's daemon; the first so many hosts become managers, the others workers."""
    for host in lab.hosts:
        host.engine.start()
    first = lab.hosts[0]
    first.docker("swarm", "init", "--advertise-addr", first.ip)
    tokens = first.engine.get("/swarm")["JoinTokens"]
    for host in lab.hosts[1:]:
        host.docker("swarm", "join", "--token", tokens["Manager" if host.number <= managers else "Worker"], f"{first.ip}:2377")


class Mesh:
    """
    What both modes share. The first client reaches the service at each node's address, and at VIP by an ECMP route. In a lab
    with ipv6 it does so in both families.
    """

    def __init__(self, lab):
        self.lab, self.addresses = lab, [*(host.ip for host in lab.hosts), VIP]
        lab.client.run("echo 1 > /proc/sys/net/ipv4/fib_multipath_hash_policy")  # by ports, too
        if lab.ipv6:
            self.addresses += [twin(address) for address in self.addresses]
            lab.client.run("echo 1 > /proc/sys/net/ipv6/fib_multipath_hash_policy")
        self.route(lab.hosts)

    def route(self, hosts):
        """Spreads the connections to VIP over these nodes."""
        self.lab.client.run(f"ip route replace {VIP}/32 " + " ".join(f"nexthop via {host.ip}" for host in hosts))
        if self.lab.ipv6:
            self.lab.client.run(f"ip -6 route replace {VIP6}/128 " + " ".join(f"nexthop via {host.ip6}" for host in hosts))

    def move_route(self, step):
        """Another pair of entry nodes for each step."""
        self.route((self.lab.hosts * 2)[step % len(self.lab.hosts):][:2])

    def connections(self, **options):
        return Connections(self.lab.client, PORT, **options)

    def wait_reachable(self, addresses=None):
        for address in addresses or self.addresses:
            wait_for(lambda: not self.lab.client.flows(endpoint(address, PORT), 20, wait_ms=1000).errors, SETTLE_S,
                     f"the service answers at {address}")

    def mute(self, host, network):
        """No packet leaves a task's network for the client any more, so its connections do not hear of its end."""
        clients = f"ip daddr {{ {self.lab.client.ip}, {PSEUDO} }} drop; ip6 daddr {self.lab.client.ip6} drop"
        host.run(["nft", f"table inet mute {{ chain out {{ type filter hook output priority 0; {clients}; }}; }}"], net=network)


class Cluster(Mesh):
    """Of a lab whose cluster is founded. vip_hosts: the nodes that have VIP; by default all."""

    def __init__(self, lab, vip_hosts=None):
        super().__init__(lab)
        self.manager, self.replicas = lab.hosts[0], 0
        archive = image.lineserver(lab.dir / "lineserver.tar", lab.tools)
        for host in lab.hosts:
            host.docker("load", "-i", archive)
        for host in vip_hosts or lab.hosts:
            self.add_vip(host)
        self.route(vip_hosts or lab.hosts)

    @staticmethod
    def add_vip(host):
        host.run(f"ip address add {VIP}/32 dev {host.uplink}")
        if host.lab.ipv6:
            host.run(f"ip address add {VIP6}/128 dev lo")

    def create(self, replicas, *flags):
        self.manager.docker("service", "create", "-d", f"--name={SERVICE}", f"--replicas={replicas}", "-p", f"{PORT}:80",
                            "--mount", f"type=bind,source={self.lab.static},target=/static,readonly", *flags,
                            *(["--label=fairlead.lb.families=ipv4,ipv6"] if self.lab.ipv6 else []),
                            "lineserver", *bundle.lineserver_command(80, self.lab.ipv6))
        self.replicas = replicas
        self.settle()
        wait_for(lambda: len(self.manager.engine.tasks(SERVICE)) == replicas, SETTLE_S, "the manager knows that the tasks run")
        self.wait_reachable()

    def remove(self):
        self.manager.docker("service", "rm", SERVICE)
        wait_for(lambda: not any(self.containers(host) for host in self.lab.hosts), SETTLE_S, "the tasks have stopped")

    def scale(self, replicas):
        self.manager.docker("service", "scale", "-d", f"{SERVICE}={replicas}")
        self.replicas = replicas
        self.settle()

    @staticmethod
    def containers(host):
        """{a running task's host name: its ID}"""
        return {container["Id"][:12]: container["Labels"]["com.docker.swarm.task.id"]
                for container in host.engine.get("/containers/json")
                if container["Labels"].get("com.docker.swarm.service.name") == SERVICE}

    def node_states(self):
        """{name: "ready", "down" ...}; empty while the cluster has no leader."""
        status, nodes = self.manager.engine.ask("GET", "/nodes")
        return {node["Description"]["Hostname"]: node["Status"]["State"] for node in nodes} if status == 200 else {}

    @staticmethod
    def _active_backends(host):
        try:
            return len(host.backends(SERVICE))
        except CommandError:  # a node may load its data plane with its first published port
            return 0

    def settle(self):
        """Waits until all nodes are ready, just the wanted tasks run, and each node's data plane has them as active."""
        hosts = self.lab.hosts
        wait_for(lambda: set(self.node_states().values()) == {"ready"}
                 and sum(len(self.containers(host)) for host in hosts) == self.replicas
                 and all(self._active_backends(host) == self.replicas for host in hosts),
                 SETTLE_S, f"each node has {self.replicas} active backends")

    def restart(self, host, connections, build=None):
        """Restarts a daemon, as another build if given. Each talking connection is used while the daemon is away."""
        host.engine.stop()
        time.sleep(AWAY_S)
        connections.verdict(wake=False)
        host.use_build(build or host.engine.build)
        host.engine.start()
        wait_for(lambda: host.engine.ask("GET", "/nodes")[0] == 200, SETTLE_S, f"{host.name} has a leader")
        self.settle()

    def end_task_silently(self, connections):
        """Kills one task without a FIN to its clients, and returns its connections."""
        name = connections.all()[0].task[0]
        doomed = [connection for connection in connections.all() if connection.task[0] == name]
        host = next(host for host in self.lab.hosts if name in self.containers(host))
        self.mute(host, f"/run/fairlead/netns/{self.containers(host)[name]}")
        host.docker("kill", name)
        return doomed

    # -- scenarios -------------------------------------------------------------------------------
    def scale_up_and_down(self, connections):
        for step, replicas in enumerate(SCALE_STEPS):
            self.scale(replicas)
            self.move_route(step)
            connections.verdict(wake=False)

    def restart_all(self, connections, rounds=2):
        for step, host in enumerate(self.lab.hosts * rounds):
            self.restart(host, connections)
            self.move_route(step)


class StaticMesh(Mesh):
    """
    Starts the daemons with the first of the tasks as the only backend. places: each task's host, by number.
    Every second task listens on IPv4 alone.
    """

    def __init__(self, lab, places, arguments=(), **keys):
        super().__init__(lab)
        self.tasks = [lab.host(number).task(f"line{i}", "lineserver", ipv6="listens" if i % 2 else "unused")
                      for i, number in enumerate(places, 1)]
        both = {"vips": [VIP, VIP6], "families": ["ipv4", "ipv6"]} if lab.ipv6 else {}
        self.keys, self.arguments = {"vips": [VIP], **both, **keys}, arguments
        self.options = {}  # the service's balancing options, by their keys in the mesh file
        self.file = self.mesh_file(self.tasks[:1])
        lab.start_daemons(self.file, arguments)
        self.wait_reachable()

    def mesh_file(self, backends, down=()):
        service = self.lab.service(SERVICE, PORT, 80, backends) | self.options
        service["ports"].append({"published": PORT, "target": 80, "protocol": "udp"})
        mesh = self.lab.mesh([service], **self.keys)
        for host in down:
            mesh["nodes"][host.number - 1]["state"] = "down"
        return mesh

    def reload(self, backends, hosts=None, down=()):
        """hosts: the nodes that get the new file; by default all. down: nodes that it marks as down."""
        self.file = self.mesh_file(backends, down)
        for host in hosts or self.lab.hosts:
            host.reload(self.file)

    def restart(self, host, connections, build=None):
        host.kill_daemon(signal.SIGTERM)
        connections.verdict(wake=False)
        host.use_build(build or host.daemon.build)
        host.start_daemon(self.file, self.arguments)
        connections.verdict(wake=False)

    def end_task_silently(self, task):
        self.mute(task.host, task.netns)
        task.kill()

    def move_slots(self, draining, active, hosts=None):
        """Gives all slots to two or more active tasks, by so many changes that no remembered ring names a draining one."""
        for step in range(10):
            weights = [1 + (step + i) % len(active) * (step + 2) for i in range(len(active))]
            self.reload([*(task.backend(state="drain") for task in draining),
                         *(task.backend(weight) for task, weight in zip(active, weights))], hosts)

    # -- scenarios -------------------------------------------------------------------------------
    def add_backends(self, connections):
        """One more backend with each reload. The last node gets every fourth file only, and not the last one."""
        for count in range(2, len(self.tasks) + 1):
            self.reload(self.tasks[:count], self.lab.hosts if count % 4 == 2 else self.lab.hosts[:-1])
            self.move_route(count)
            connections.verdict(wake=False)
