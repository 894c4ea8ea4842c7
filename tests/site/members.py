# SPDX-License-Identifier: BSD-2-Clause
"""Members that go and come back, as context managers like those of faults.py. In a cluster they need a quorum."""
from contextlib import contextmanager

from lab import wait_for

from . import faults
from .layouts import LOOK_S, SETTLE_S


def _manager(site, node):
    """Where the operator types commands about the node."""
    return site.others(node)[0]


def _demote(site, node):
    site.insist(_manager(site, node), "node", "demote", node.name)
    wait_for(lambda: not node.daemon.get("/info")["Swarm"]["ControlAvailable"], SETTLE_S, f"{node} is a worker", every=LOOK_S)


def _remove(site, node):
    site.insist(_manager(site, node), "node", "rm", "--force", node.name)


@contextmanager
def drained(site, node):
    site.insist(_manager(site, node), "node", "update", "--availability=drain", node.name)
    yield site.note(f"  {node} is drained")
    site.insist(_manager(site, node), "node", "update", "--availability=active", node.name)


@contextmanager
def demoted(site, node):
    _demote(site, node)
    yield site.note(f"  {node} is a worker")
    site.insist(_manager(site, node), "node", "promote", node.name)


@contextmanager
def left(site, node):
    """It returns as a worker, and is promoted."""
    _demote(site, node)
    site.insist(node, "swarm", "leave")
    _remove(site, node)
    yield site.note(f"  {node} has left")
    site.join(node, _manager(site, node), "worker")
    site.insist(_manager(site, node), "node", "promote", node.name)


@contextmanager
def left_as_manager(site, node):
    site.insist(node, "swarm", "leave", "--force")
    yield site.note(f"  {node} has left, and is still listed")
    site.insist(_manager(site, node), "node", "demote", node.name)
    _remove(site, node)
    site.join(node, _manager(site, node), "manager")


@contextmanager
def removed(site, node):
    _demote(site, node)
    _remove(site, node)
    yield site.note(f"  {node} is removed, and still runs")
    site.type(node, "swarm", "leave", "--force")  # fails if the node has left by itself
    site.join(node, _manager(site, node), "manager")


@contextmanager
def excluded(site, node):
    """It stays a member, but is no director of the service."""
    site.service["constraints"] = [f"node.hostname != {node.name}"]
    site.insist_on_apply(_manager(site, node))
    yield site.note(f"  {node} is no director")
    del site.service["constraints"]
    site.insist_on_apply(_manager(site, node))


@contextmanager
def newcomer(site):
    """A further machine joins as a worker, and then leaves for good."""
    node = site.make_node(site.lab.add_host(20 + len(site.lab.hosts)))  # past the servers' addresses
    faults.start(site, node)
    site.join(node, site.holder, "worker")
    yield site.note(f"  {node} has joined")
    site.insist(node, "swarm", "leave")
    _remove(site, node)
    faults.cut_power(site, node)


@contextmanager
def unlisted(site, node):
    """Static mode: the node is taken out of service, and out of its peer's file."""
    peer = site.others(node)[0]
    remaining = [entry for entry in site.mesh["nodes"] if entry["name"] != node.name]
    with faults.detached(site, node):
        peer.daemon.reload({**site.mesh, "nodes": remaining}, SETTLE_S)
        yield site.note(f"  {peer}'s file lacks {node}")
        peer.daemon.reload(site.mesh, SETTLE_S)


WAYS = {"cluster": (drained, demoted, left, left_as_manager, removed, excluded), "pair": (unlisted,)}
