# SPDX-License-Identifier: BSD-2-Clause
"""
The manual's two sites, with the mesh files that its pages show.

    client1 -- router --+-- switch --+-------+-------+---------+---------+
                                   host1   host2  (host3)   server1   server2
                                   one holds 10.99.0.200       .11       .12
"""
import json
import time

from lab import manual, wait_for
from lab.machine import endpoint
from lab.members import START_S
from lab.servers import Farm

from .history import History
from .node import ARGUMENTS, Node
from .observers import ServerProgram

SETTLE_S = 45
LOOK_S = 0.3


class Site:
    """holder: as of the last time that the site settled. mesh: the file that the operator has now."""
    page, size = "", 0

    def __init__(self, lab, plan):
        self.lab = lab
        self.plan = plan
        self.history = History()
        self.origin = time.monotonic()
        self.holder = None
        self.mesh = self._read_mesh()
        self.address = self.service["addresses"][0]
        self.server_addresses = [backend["address"] for backend in self.service["backends"]]
        lab.uplink_arguments = ("--uplink-mode", plan.hook)
        self.nodes = [self.make_node(host) for host in lab.hosts]
        self.farm = Farm(lab)
        self.programs = []
        for number, address in enumerate(self.server_addresses, 1):
            server = self.farm.add(f"server{number}", plan.server_place)
            self.programs.append(ServerProgram(lab.host(number) if plan.on_nodes else server, address, number))
            if plan.forward == "dr" and not plan.on_nodes:
                ServerProgram(server.prepare("dr", vip=self.address), self.address, number)

    def _read_mesh(self):
        mesh = next(mesh for mesh in manual.mesh_files(self.page) if "announce" in mesh["services"][0])
        service = mesh["services"][0]
        service["ports"].append({"published": 80, "protocol": "udp"})
        if self.plan.reset:
            service["on_down"] = "reset"
        service["sources"] = [self.plan.server_address(address) for address in service["sources"]]
        service["addresses"] = [self.plan.service_address(address) for address in service["addresses"]]
        if self.plan.two_links:
            mesh["floating"] = service["sources"]
        elif self.plan.family == "6-to-4":
            service["addresses"] += service["sources"]
        if self.plan.forward == "dr":
            service.update(forward="dr", scheduler="rr")  # a hash would find the server without the flow
            del service["sources"]
        for host, backend in zip(self.lab.hosts, service["backends"]):
            backend["address"] = self.plan.server_address(host.ip if self.plan.on_nodes else backend["address"])
        for node in mesh.get("nodes", ()):
            node["vtep"] = self.plan.node_address(node["vtep"])
        if self.plan.builds:
            mesh.pop("sync_key", None)  # 9bc188d2 refuses it
        return mesh

    @property
    def service(self):
        return self.mesh["services"][0]

    @property
    def standbys(self):
        return self.others(self.holder)

    def others(self, node):
        return [other for other in self.nodes if other is not node]

    def note(self, text):
        """Adds a line to the timeline, and returns its time."""
        now = time.monotonic()
        line = f"{now - self.origin:7.2f}  {text}"
        print(line, flush=True)
        with open(self.lab.dir / "timeline.log", "a") as log:
            print(time.strftime("%T"), line, file=log)
        return now

    def type(self, node, *words, **options):
        """The operator's command. True if it returns 0."""
        done = node.command(*words, **options)
        shown = " ".join(word for word in words if not word.startswith("--token"))
        self.note(f"  {node}: fairlead {shown}: exit {done.returncode} {' '.join(done.stderr.split())}".rstrip())
        return done.returncode == 0

    def insist(self, node, *words):
        """A command may be refused while the managers elect a leader."""
        wait_for(lambda: self.type(node, *words), SETTLE_S, f"{node}: fairlead {words[0]} {words[1]} succeeds", every=1)

    def settle(self, nodes=None):
        """Waits until these nodes, or all, have one holder and could survive its loss."""
        nodes = nodes or self.nodes
        try:
            wait_for(lambda: not self._unrest(nodes), SETTLE_S, "the site settles", every=LOOK_S)
        except TimeoutError as error:
            raise TimeoutError(f"{error}: {self._unrest(nodes)}") from None
        self.note(f"  settled: {self.holder} holds the address")

    def _unrest(self, nodes):
        """Why the site has not settled, or None. Notes the holder."""
        for node in nodes:
            if not node.daemon.running:
                raise RuntimeError(f"{node}: the daemon has ended by itself, with {node.daemon.process.returncode}")
            if node.peers_up() < len(nodes) - 1:
                return f"{node} does not copy flows with all peers"
            if not node.finds_servers_up():
                return f"{node} does not find all servers up"
        if nodes == self.nodes and not self.has_all_members():
            return "a member is not ready, or not reachable"
        roles = [node.role(self.address) for node in nodes]
        if roles.count("holder") != 1 or roles.count("standby") != len(nodes) - 1:
            return f"the roles are {roles}"
        holder = nodes[roles.index("holder")]
        if len(nodes) > 1 and holder.sees_obstacle():
            return f"{holder} says that its connections would not survive"
        self.holder = holder
        return None


class Pair(Site):
    """A change is typed on each node, so `at` has no meaning."""
    page, size = "tutorial-static-pair.md", 2

    def make_node(self, host):
        return Node(host, host.daemon, self.plan)

    def found(self):
        for node in self.nodes:
            self.start(node)

    def start(self, node):
        node.daemon.start(self.mesh, ARGUMENTS, START_S)

    def has_all_members(self):
        return True

    def change(self, at, *words):
        results = [self.type(node, *words) for node in self.nodes]
        return all(results)

    def apply(self, at):
        for node in self.nodes:
            node.daemon.write_mesh(self.mesh)
        return self.change(at, "reload")


class Cluster(Site):
    page, size = "README.md", 3

    def make_node(self, host):
        return Node(host, host.engine, self.plan)

    def found(self):
        first, *others = self.nodes
        for node in self.nodes:
            self.start(node)
        self.insist(first, "swarm", "init", "--advertise-addr", first.address)
        for node in others:
            self.join(node, first, "manager")
        self.insist_on_apply(first)

    def insist_on_apply(self, at):
        wait_for(lambda: self.apply(at), SETTLE_S, "the file is applied", every=1)

    def start(self, node):
        node.daemon.start(*ARGUMENTS, timeout=START_S)

    def join(self, node, manager, role):
        token = wait_for(lambda: manager.command("swarm", "join-token", "-q", role).stdout.strip(), SETTLE_S, "a token")
        self.insist(node, "swarm", "join", f"--token={token}", endpoint(manager.address, 2377))

    def has_all_members(self):
        try:
            members = [member for node in self.nodes for member in node.daemon.get("/nodes")]
        except OSError:
            return False
        states = {(member["Status"]["State"], member.get("ManagerStatus", {}).get("Reachability")) for member in members}
        return states == {("ready", "reachable")}

    @staticmethod
    def wait_leader(among):
        wait_for(lambda: any(node.leads() for node in among), SETTLE_S, "another node leads", every=LOOK_S)

    def change(self, at, *words):
        return self.type(at, *words)

    def apply(self, at):
        return self.type(at, "apply", "-f", "-", input=json.dumps(self.mesh))


BY_NAME = {"cluster": Cluster, "pair": Pair}
