# SPDX-License-Identifier: BSD-2-Clause
"""Hosts as a cluster of balancers, behind the interface of static mode's Daemon, so that one scene runs against both."""
import json
import signal

from .machine import CommandError
from .waiting import wait_for

STATIC_KEYS = ("key", "nodes", "node")
START_S = 90


def make_members(lab, managers=1, arguments=("--no-containers", "--crun", "absent")):
    """Before any daemon starts. The first hosts are the managers."""
    for host in lab.hosts:
        host.daemon = Member(host, lab.hosts[:managers], arguments)


class Member:
    def __init__(self, host, managers, arguments):
        self.host, self.managers, self.arguments, self.has_joined = host, managers, arguments, False
        self.log, self.log_path = host.engine.log, host.engine.log_path

    @property
    def running(self):
        return self.host.engine.running

    @property
    def process(self):
        return self.host.engine.process

    def start(self, mesh=None, args=(), timeout=START_S):
        host, first = self.host, self.managers[0]
        host.engine.start(*self.arguments, *args, timeout=timeout)
        if not self.has_joined and host is first:
            host.fairlead("swarm", "init", "--advertise-addr", host.ip)
        elif not self.has_joined:
            token = first.fairlead("swarm", "join-token", "-q", "manager" if host in self.managers else "worker").strip()
            host.fairlead("swarm", "join", "--token", token, "--advertise-addr", host.ip, f"{first.ip}:2377")
        self.has_joined = True
        if mesh:
            wait_for(self.is_ready, START_S, f"{host.name} is ready")
            self.reload(mesh)

    def is_ready(self):
        try:
            return any(node["Description"]["Hostname"] == self.host.name and node["Status"]["State"] == "ready"
                       for node in self.manager().engine.get("/nodes"))
        except (OSError, KeyError, CommandError):
            return False

    def manager(self):
        return next(host for host in (self.host, *self.managers) if host in self.managers and host.engine.running)

    def reload(self, mesh, timeout=None):
        text = json.dumps({key: value for key, value in mesh.items() if key not in STATIC_KEYS})
        return self.manager().fairlead("apply", "--prune", "-f", "-", input=text, timeout=START_S)

    def kill(self, number=signal.SIGKILL, timeout=20):
        return self.host.engine.kill(number, timeout) if self.process else None
