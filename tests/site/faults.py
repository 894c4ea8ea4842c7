# SPDX-License-Identifier: BSD-2-Clause
"""
Faults of links, daemons and machines. Each is a context manager, which strikes on entry and repairs on exit.
It yields the time at which it had taken effect. A fault knows no budget, because that depends on the node's role.
"""
import signal
from contextlib import contextmanager

from lab import switch
from lab.announced import pinned

FRAMES = {
    "all": switch.EVERYTHING,
    "ARP/ND": switch.NEIGHBOURS,
    "IPv6": ("ether type ip6",),
    "4789/tcp": switch.port("tcp", 4789),
    "4789/udp": switch.port("udp", 4789),
    "2377": switch.port("tcp", 2377),
    "7946": switch.port("tcp", 7946),
}
DIRECTIONS = ("in", "out", "in and out")
UNUSED_ADDRESS = "10.99.0.253"
RELOAD_S = 0.06  # long enough for the daemon to notice, and for a new client to arrive


@contextmanager
def loss(site, node, frames="all", direction="in and out", percent=100, peer=None):
    """peer: the name of the only machine whose frames with the node are lost."""
    matches = []
    if direction != "out":
        matches += switch.between(peer, node.name, FRAMES[frames])
    if direction != "in":
        matches += switch.between(node.name, peer, FRAMES[frames])
    with switch.dropping(site.lab, matches, percent):
        yield site.note(f"  {node} loses {percent} % of {frames} frames, {direction}, with {peer or 'every machine'}")
    site.note(f"  {node}'s loss of {frames} frames ends")


@contextmanager
def small_mtu(site, node):
    with switch.dropping(site.lab, [*switch.between(None, node.name, switch.LARGE), *switch.between(node.name, None, switch.LARGE)]):
        yield site.note(f"  {node}'s port drops large frames")
    site.note(f"  {node}'s port passes large frames")


@contextmanager
def small_own_mtu(site, node):
    node.host.run(f"ip link set {node.host.uplink} mtu {site.lab.mtu - 100}")
    yield site.note(f"  {node}'s uplink has a smaller MTU")
    node.host.run(f"ip link set {node.host.uplink} mtu {site.lab.mtu}")
    site.note(f"  {node}'s uplink has its MTU")


@contextmanager
def no_carrier(site, node):
    node.host.link(False)
    yield site.note(f"  {node} loses its carrier")
    node.host.link(True)
    site.note(f"  {node} has its carrier")


@contextmanager
def no_address(site, node):
    """As while a network manager starts anew. The node's address is that of the clients' family."""
    host = node.host
    if ":" in site.address:
        ip, address, options = "ip -6", f"{host.ip6}/64", "nodad"
    else:
        ip, address, options = "ip -4", f"{host.ip}/24", "broadcast +"
    route = host.output(f"{ip} route show default")
    host.run(f"{ip} address delete {address} dev {host.uplink}")
    yield site.note(f"  {node} loses its address {address}")
    host.run(f"{ip} address add {address} dev {host.uplink} {options} && {ip} route replace {route}")
    site.note(f"  {node} has its address")


@contextmanager
def network_reloaded(site, node):
    """As by `netplan apply`: the uplink lacks all addresses and routes for a moment."""
    host = node.host
    repairs = [f"address add {host.ip}/24 broadcast + dev {host.uplink}", f"route replace default via {site.lab.router.ip}"]
    if site.lab.ipv6:
        repairs += [f"address add {host.ip6}/64 dev {host.uplink} nodad", f"route replace default via {site.lab.router.ip6}"]
    batch = "\n".join(repairs)
    host.run(f"ip address flush dev {host.uplink} scope global && sleep {RELOAD_S} && echo '{batch}' | ip -batch -")
    yield site.note(f"  {node}'s uplink has been configured anew")


@contextmanager
def qdisc_deleted(site, node):
    """The daemon must attach its filters again."""
    node.host.run(f"tc qdisc delete dev {node.host.uplink} clsact")
    yield site.note(f"  {node}'s uplink loses its tc filters")


@contextmanager
def suppression(site):
    """As with a leaf of EVPN for each node. The router and the servers still learn of a move, as from its control plane."""
    matches = switch.flooded([*switch.PROBES, *switch.gratuitous(site.address)])
    with switch.dropping(site.lab, switch.between("host*", "host*", matches)):
        yield site.note("  the switch floods no probes and no announcements between the nodes")


@contextmanager
def stubborn_router(site):
    with switch.dropping(site.lab, switch.between(None, "router", switch.gratuitous(site.address))):
        yield site.note("  the router ignores gratuitous announcements")


@contextmanager
def pinned_entry(site, machine):
    with pinned(machine, site.address, site.holder.host):
        yield site.note(f"  {machine.name} sends to {site.holder}, whatever it hears")


@contextmanager
def first_acks_lost(site):
    """The clients' bare ACKs, for 100 ms after the next node's first announcement."""
    announcement, = switch.gratuitous(site.address)
    once = "limit rate 1/hour burst 1 packets"
    rules = [f'iifname != "{site.holder.host.name}" oifname "router" {announcement} {once} add @moved {{ oifname }}',
             "iifname @moved tcp flags == ack drop"]
    with switch.filtering(site.lab, ["set moved { type ifname; flags dynamic, timeout; timeout 100ms; }"], rules):
        yield site.note("  the switch will lose the clients' first ACKs after a move")


@contextmanager
def _default_route_changed(site, node, change, effect):
    family = "-6" if ":" in site.address else "-4"
    route = node.host.output(f"ip {family} route show default")
    node.host.run(f"ip {family} route {change}")
    yield site.note(f"  {node}'s default route {effect}")
    node.host.run(f"ip {family} route replace {route}")
    site.note(f"  {node} has its default route")


def no_default_route(site, node):
    return _default_route_changed(site, node, "delete default", "is gone")


def dead_gateway(site, node):
    gateway = site.plan.service_address(UNUSED_ADDRESS)
    return _default_route_changed(site, node, f"replace default via {gateway}", "leads to no machine")


@contextmanager
def drained_locally(site, node):
    for address in site.server_addresses:
        site.insist(node, "drain", "--local", site.service["name"], address)
    yield site.note(f"  {node} has no server for new connections")
    for address in site.server_addresses:
        site.insist(node, "enable", "--local", site.service["name"], address)


@contextmanager
def hung(site, node):
    node.daemon.process.send_signal(signal.SIGSTOP)
    yield site.note(f"  {node}'s daemon hangs")
    node.daemon.process.send_signal(signal.SIGCONT)
    site.note(f"  {node}'s daemon goes on")


@contextmanager
def _down(site, node, number):
    yield stop(site, node, number)
    start(site, node)


def stop(site, node, number):
    site.note(f"  {node}'s daemon gets {number.name}")
    node.stop(number)
    return site.note(f"  {node}'s daemon has ended")


def start(site, node):
    site.note(f"  {node}'s daemon starts")
    site.start(node)
    site.note(f"  {node}'s daemon is ready")


def killed(site, node):
    return _down(site, node, signal.SIGKILL)


def stopped(site, node):
    return _down(site, node, signal.SIGTERM)


def restarted(site, node):
    return _down(site, node, signal.SIGINT)


@contextmanager
def detached(site, node):
    with stopped(site, node):
        node.host.fairlead("detach")
        yield site.note(f"  {node} is detached")


def cut_power(site, *nodes):
    site.lab.switch.ip_batch(*(f"link set {node} down" for node in nodes))
    struck = site.note(f"  no power at {', '.join(map(str, nodes))}")
    for node in nodes:
        node.power_off()
    return struck


def boot(site, node):
    node.power_on()
    start(site, node)


@contextmanager
def no_power(site, node):
    yield cut_power(site, node)
    boot(site, node)


@contextmanager
def shut_down(site, node):
    with stopped(site, node):
        node.disk.sync()
        yield cut_power(site, node)
        node.power_on()


@contextmanager
def full_disk(site, node):
    node.disk.fill()
    yield site.note(f"  {node}'s disk is full")
    node.disk.make_room()
    site.note(f"  {node}'s disk has room")
