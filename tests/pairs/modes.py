# SPDX-License-Identifier: BSD-2-Clause
"""Three nodes in each mode. load(mesh, hosts) returns whether the file is in force, and what the product has said. All calls block."""
import concurrent.futures
import json
import pathlib
import subprocess
import sys

from lab import image, wait_for
from lab.lab import KEY
from lab.members import START_S, make_members
from lab.tools import BUILD, program

from .backends import IMAGE
from .network import CONNECTION_LOG

ARGUMENTS = {"tc": ("--uplink-mode", "tc"), "xdp": ("--uplink-mode", "xdp"), "dpdk": ("--dataplane", "dpdk", "--dpdk", "--idle 1000")}


def library_of(build):
    """None if the build lacks it."""
    return next((path for path in build.glob("agent/library/libfairlead-agent.so.*") if path.is_file()), None)


def can_run(build, site):
    if "library" in site:
        return library_of(build) is not None
    return "dpdk" not in site or program(build, "fairlead-dpdk").exists()


def embedder_command(build, hook, node):
    return [sys.executable, "-I", pathlib.Path(__file__).with_name("embedder.py"), library_of(build), hook, node, *([CONNECTION_LOG] if build == BUILD else [])]


def on_each(hosts, action):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(action, hosts))


class Mode:
    def __init__(self, lab, hook, build):
        self.lab, self.hook, self.build = lab, hook, build
        lab.uplink_arguments = ARGUMENTS[hook]
        if build == BUILD:  # a release may lack the option
            lab.uplink_arguments += ("--connection-log", CONNECTION_LOG)
        for host in lab.hosts:
            host.use_build(build)

    def _command(self, host, *words, **options):
        done = host.run([program(self.build, "fairlead"), *words], check=False, timeout=START_S, stderr=subprocess.STDOUT, **options)
        return done.returncode == 0, done.stdout.strip()


class ListedNodes(Mode):
    """Each node gets the file, which lists them all."""

    def _with_nodes(self, mesh):
        nodes = [{"name": host.name, "vtep": host.ip, "addresses": [host.ip, host.ip6]} for host in self.lab.hosts]
        return {"key": KEY, "nodes": nodes, **mesh}

    def load(self, mesh, hosts):
        results = on_each(hosts, lambda host: self._load_on(host, self._with_nodes(mesh)))
        return min(results)  # a refusal, if there is one


class Static(ListedNodes):
    def start(self, mesh):
        on_each(self.lab.hosts, lambda host: host.daemon.start(self._with_nodes(mesh), timeout=START_S))

    def _load_on(self, host, mesh):
        since = host.daemon.log_path.stat().st_size
        host.daemon.write_mesh(mesh)
        is_loaded, said = self._command(host, "reload")
        return is_loaded, host.daemon.log(since) if is_loaded else said


class Library(ListedNodes):
    def start(self, mesh):
        self._programs = {}
        for host in self.lab.hosts:
            with open(host.daemon.log_path, "ab") as log:
                self._programs[host] = host.popen(embedder_command(self.build, self.hook, host.name), text=True,
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)

    def _load_on(self, host, mesh):
        embedder = self._programs[host]
        print(json.dumps(mesh), file=embedder.stdin, flush=True)
        answer = embedder.stdout.readline()
        if not answer:
            raise RuntimeError(f"{host.name}: the library's program has ended with {embedder.wait()}")
        return tuple(json.loads(answer))


class Cluster(Mode):
    """As in README.md: three managers that can run containers."""

    def start(self, mesh):
        make_members(self.lab, managers=len(self.lab.hosts), arguments=())
        archive = image.busybox(self.lab.dir / "idle.tar", IMAGE, Cmd=["sleep", "3600"])
        for host in self.lab.hosts:
            host.daemon.start()
            host.docker("load", "-i", archive)
        wait_for(lambda: all(host.daemon.is_ready() for host in self.lab.hosts), START_S, "all nodes are ready")

    def load(self, mesh, hosts):
        return self._command(hosts[0], "apply", "--prune", "-f", "-", input=json.dumps(mesh))


BY_NAME = {"static": Static, "cluster": Cluster, "library": Library}
