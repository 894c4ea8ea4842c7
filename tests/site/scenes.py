# SPDX-License-Identifier: BSD-2-Clause
"""Fixed histories, each for one known way in which a failover or a server can do harm. `tests/site/run --list` prints them."""
import dataclasses
import os
import signal
import time
from collections.abc import Callable

from lab import wait_for
from lab.tools import BUILD

from . import ballast, changes, faults, members, names, servers
from .budgets import BLACKOUT, CHECK_S, COMMAND, DEATH, LOSSY, ORDERLY, POWER, SERVER, STANDBY
from .events import WATCH_S, event, strike, suffer
from .plan import LAYOUTS

LONG_S = 14  # longer than a health check needs to fail, and than any patience of the election
BRIEF_S = 4
RUSH = 1500
ALL_PORTS_S = 90  # after which a rush has used each source port to both servers, and takes ports that have just closed
RECOVERY_S = 3  # a node that boots takes one of the lab's CPUs, so it waits until the clients have caught up
POWER_CUTS = int(os.environ.get("FL_CUTS", 20))
BALLAST_FLOWS = 400_000
SCENES = {}


@dataclasses.dataclass(frozen=True)
class Scene:
    play: Callable
    layouts: tuple
    properties: dict


def scene(layouts=LAYOUTS, **properties):
    """properties: of the Plan, unless the command line has others."""
    def register(play):
        SCENES[play.__name__.replace("_", "-")] = Scene(play, layouts, properties)
        return play
    return register


def _change_and_undo(site, change):
    with event(site, "a server goes and returns", COMMAND):
        change.make(site.holder)
        time.sleep(WATCH_S)
        change.undo(site.holder)


@scene()
def clean(site):
    """Quick restarts, each change of a server, and a clean power loss."""
    suffer(site, "a standby is killed", STANDBY, faults.killed(site, site.standbys[0]), 1)
    suffer(site, "the holder restarts", ORDERLY, faults.restarted(site, site.holder), 0)
    for way in changes.WAYS:
        _change_and_undo(site, way(site, 1))
    suffer(site, "the holder loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)


@scene(rush=RUSH, hook="xdp")
def rush(site):
    """The holder loses power 20 times at 1,500 new connections a second. It needs a quiet machine."""
    for _ in range(POWER_CUTS):
        suffer(site, "the holder loses power", POWER, faults.no_power(site, site.holder), RECOVERY_S)


@scene(rush=RUSH, hook="xdp", ballast=BALLAST_FLOWS)
def rush_with_full_table(site):
    """The same beside 400,000 idle flows."""
    for _ in range(POWER_CUTS):
        suffer(site, "the holder loses power", POWER, faults.no_power(site, site.holder), RECOVERY_S)
        ballast.wait_until_copied(site, site.plan.ballast)


@scene(rush=RUSH)
def rush_with_late_copies(site):
    """The copies are held back while the holder gives their ports to other clients, and then it loses power."""
    time.sleep(ALL_PORTS_S)
    for _ in range(3):
        holder = site.holder
        with event(site, "the holder's copies are lost, and then its power", LOSSY):
            with faults.loss(site, holder, "4789/tcp", "out"):
                time.sleep(2)
                faults.cut_power(site, holder)
            time.sleep(BRIEF_S)
            faults.boot(site, holder)


@scene()
def standby_cut_off(site):
    """A standby is cut off with its carrier up, and returns."""
    suffer(site, "a standby is cut off", STANDBY, faults.loss(site, site.standbys[0]), 12)


@scene(reset=True)
def standby_cut_off_reset(site):
    """The same with on_down: reset."""
    standby_cut_off(site)


@scene()
def standby_deaf(site):
    """A standby sends, but does not receive."""
    suffer(site, "a standby is deaf", STANDBY, faults.loss(site, site.standbys[0], direction="in"), LONG_S)


@scene()
def holder_deaf(site):
    """The holder sends, but does not receive."""
    suffer(site, "the holder is deaf", DEATH, faults.loss(site, site.holder, direction="in"), LONG_S)


@scene()
def holder_mute(site):
    """The holder receives, but does not send."""
    suffer(site, "the holder is mute", DEATH, faults.loss(site, site.holder, direction="out"), LONG_S)


@scene(family="6-to-4")
def holder_interrupted(site):
    """The holder loses its own address or its carrier, and has it back before, during or after the takeover."""
    for seconds in (0, 0.3, 0.5, 0.7, 1):
        for fault in (faults.no_address, faults.no_carrier):
            suffer(site, f"the holder: {fault.__name__}", DEATH, fault(site, site.holder), seconds)


@scene(family="6-to-4")
def holder_reconfigured(site):
    """A network manager reloads on the holder. A traffic shaper removes its data plane, which leaves it deaf until the repair."""
    for _ in range(3):
        suffer(site, "the holder's network is reloaded", ORDERLY, faults.network_reloaded(site, site.holder), 0)
        suffer(site, "the holder loses its filters", DEATH, faults.qdisc_deleted(site, site.holder), 0)


@scene(on_nodes=True, family="6")
def server_node_reconfigured(site):
    """The servers run on two of the nodes, and a network manager reloads on one holder after another."""
    for _ in range(4):
        suffer(site, "the holder's network is reloaded", ORDERLY, faults.network_reloaded(site, site.holder), 0)


@scene(forward="dr")
def direct_route_reconfigured(site):
    """While a network manager reloads, the holder's only route to its dr servers is a management network's default route."""
    gateway = site.farm.add("management", "inner")
    for node in site.nodes:
        node.host.run(f"ip route add default via {gateway.ip} metric 2000")
    for _ in range(4):
        suffer(site, "the holder's network is reloaded", ORDERLY, faults.network_reloaded(site, site.holder), 0)


@scene()
def holder_lossy(site):
    """The holder's link loses 30 % of its frames."""
    suffer(site, "the holder's link is lossy", LOSSY, faults.loss(site, site.holder, percent=30), 2 * BRIEF_S)


@scene()
def arp_suppressed(site):
    """The switch begins to suppress ARP and ND. Later the holder loses power."""
    with faults.suppression(site):
        with event(site, "no node hears another's announcements", STANDBY):
            time.sleep(BRIEF_S)
        suffer(site, "the holder loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)


@scene()
def holder_hung(site):
    """The holder's daemon hangs, and its kernel forwards."""
    suffer(site, "the holder's daemon hangs", ORDERLY, faults.hung(site, site.holder), LONG_S + BRIEF_S)


@scene()
def holder_killed(site):
    """The holder's daemon stays down, and its kernel forwards."""
    suffer(site, "the holder's daemon is down", ORDERLY, faults.killed(site, site.holder), LONG_S + BRIEF_S)


@scene(layouts=("cluster",))
def standby_without_copies(site):
    """4789/tcp is blocked at one standby, and the holder is lost. First at the lower address, then at the higher."""
    for index in (0, 1):
        blocked = site.standbys[index]
        with event(site, "a standby gets no copies", STANDBY), faults.loss(site, blocked, "4789/tcp"):
            time.sleep(2 * BRIEF_S)
            strike(site, "the holder loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)


@scene(layouts=("cluster",))
def holder_without_managers(site):
    """The holder loses 2377, and a server is drained."""
    with event(site, "a server is drained while the holder lacks 2377", ORDERLY):
        if site.holder.leads():
            with faults.loss(site, site.holder, "7946"):  # a leader would not need the port
                site.wait_leader(site.standbys)
            site.settle()
        with faults.loss(site, site.holder, "2377"):
            time.sleep(LONG_S + BRIEF_S)
            changes.Drain(site, 1).make(site.standbys[0])
            time.sleep(BRIEF_S)


@scene(layouts=("cluster",))
def holder_hung_at_drain(site):
    """The holder's daemon hangs, and a server is drained."""
    with event(site, "a server is drained while the holder's daemon hangs", ORDERLY), faults.hung(site, site.holder):
        time.sleep(BRIEF_S)
        changes.Drain(site, 1).make(site.standbys[0])
        time.sleep(BRIEF_S)


@scene(layouts=("cluster",))
def holder_removed(site):
    """The holder is removed from the cluster while it runs."""
    suffer(site, "the holder is removed", ORDERLY, members.removed(site, site.holder), LONG_S)


@scene(layouts=("cluster",))
def holder_excluded(site):
    """New constraints leave the holder out: for long, and for a moment."""
    for seconds in (LONG_S + BRIEF_S, 2 * BRIEF_S, 1):
        suffer(site, "the holder is no director", ORDERLY, members.excluded(site, site.holder), seconds)


@scene(layouts=("cluster",))
def addresses_apart(site):
    """host3 holds a second service's address, and is no director of the first one. The first one's holder reboots."""
    *directors, outsider = site.nodes
    address = site.plan.server_address("10.99.0.201")
    second = {**site.service, "name": "api", "addresses": [address], "sources": [address],
              "constraints": [f"node.hostname == {outsider.name}"]}
    with event(site, "the services get different holders", ORDERLY, directors):
        site.service["constraints"] = [f"node.hostname != {outsider.name}"]
        site.mesh["services"].append(second)
        site.insist_on_apply(outsider)
        wait_for(lambda: outsider.role(address) == "holder" and not outsider.role(site.address), LONG_S, "the addresses lie apart")
        del second["constraints"]
        site.insist_on_apply(outsider)
    for _ in directors:
        with event(site, "the holder reboots", ORDERLY, directors), faults.shut_down(site, site.holder):
            time.sleep(BRIEF_S)


@scene()
def rolling_reboot(site):
    """Each node reboots as soon as the one before it is ready."""
    with event(site, "all nodes reboot in turn", ORDERLY):
        for node in (*site.standbys, site.holder, *site.standbys):
            with faults.shut_down(site, node):
                pass


@scene(layouts=("cluster",), reset=True)
def worse_standby(site):
    """One standby lacks its default route or a server, and the holder stops. First at the lower address, then at the higher."""
    for index in (0, 1):
        for fault in (faults.no_default_route, lambda site, node: faults.loss(site, node, peer="server1")):
            with event(site, "the holder stops beside a worse standby", ORDERLY), fault(site, site.standbys[index]):
                time.sleep(LONG_S)
                with faults.stopped(site, site.holder):
                    time.sleep(BRIEF_S)


@scene(layouts=("cluster",))
def useless_standby(site):
    """One standby has a dead gateway, no server or a small MTU, and the holder dies. First the lower address, then the higher."""
    for index in (0, 1):
        for fault in (faults.dead_gateway, faults.drained_locally, faults.small_mtu):
            with event(site, f"a standby: {fault.__name__}", STANDBY), fault(site, site.standbys[index]):
                time.sleep(2 * BRIEF_S)
                strike(site, "the holder loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)


@scene(layouts=("cluster",))
def lossy_standby(site):
    """One standby has just begun to lose some frames with the router or a server, and the holder dies or stops. Each standby in turn."""
    for index in (0, 1):
        for peer in ("router", "server1"):
            for budget, fault in ((DEATH, faults.no_power), (ORDERLY, faults.stopped)):
                with event(site, "a standby is lossy", STANDBY), faults.loss(site, site.standbys[index], percent=25, peer=peer):
                    strike(site, f"the holder: {fault.__name__}", budget, fault(site, site.holder), BRIEF_S)


@scene(layouts=("cluster",))
def standby_with_small_mtu(site):
    """One standby's own uplink has a smaller MTU, and the holder stops. First at the lower address, then at the higher."""
    for index in (0, 1):
        standby = site.standbys[index]
        with event(site, "the holder stops beside a standby with a small MTU", ORDERLY), faults.small_own_mtu(site, standby):
            with faults.restarted(site, standby):  # its channels then agree on smaller segments
                pass
            time.sleep(2 * BRIEF_S)
            with faults.stopped(site, site.holder):
                time.sleep(BRIEF_S)


@scene(layouts=("cluster",), family="6-to-4")
def tied_families(site):
    """IPv6 clients reach IPv4 servers. A node without an IPv6 router must neither win the addresses nor keep them. Nor may one that returns."""
    for index in (0, 1):
        with event(site, "the holder stops beside a standby without IPv6", ORDERLY), faults.no_default_route(site, site.standbys[index]):
            time.sleep(2 * BRIEF_S)
            with faults.stopped(site, site.holder):
                time.sleep(BRIEF_S)
    for fault in (faults.no_default_route, faults.dead_gateway):
        with event(site, f"the holder: {fault.__name__}", LOSSY), fault(site, site.holder):
            wait_for(lambda: site.holder.role(site.address) == "standby", LONG_S, "the holder is relieved")
    time.sleep(2 * BRIEF_S)  # TCP's backoff must not reach into the next fault
    for _ in range(3):
        suffer(site, "the holder is cut off", DEATH, faults.loss(site, site.holder), BRIEF_S)


@scene(two_links=True, family="6-to-4")
def one_link_lost(site):
    """The servers are on a second link. The holder loses the router but not another neighbour, and then the whole first link."""
    neighbour = site.farm.add("neighbour")
    for node in site.nodes:
        node.host.run(f"ip neighbour replace {site.plan.service_address(neighbour.ip)} dev {node.host.uplink} use")
    with event(site, "the holder loses the router", LOSSY), faults.loss(site, site.holder, peer="router"):
        wait_for(lambda: site.holder.role(site.address) == "standby", LONG_S, "the holder is relieved")
    time.sleep(2 * BRIEF_S)  # TCP's backoff must not reach into the next fault
    suffer(site, "the holder's first link is cut off", DEATH, faults.loss(site, site.holder), BRIEF_S)


@scene(layouts=("cluster",), family="6-to-4")
def one_family_lost(site):
    """IPv6 clients reach IPv4 servers. Each standby in turn loses only IPv6, and must not win. Then the holder does."""
    for index in (0, 1):
        for budget, fault in ((ORDERLY, faults.stopped), (DEATH, faults.no_power)):
            with event(site, "a standby has no IPv6 address", STANDBY), faults.no_address(site, site.standbys[index]):
                strike(site, f"the holder: {fault.__name__}", budget, fault(site, site.holder), BRIEF_S)
    suffer(site, "the holder has no IPv6 address", DEATH, faults.no_address(site, site.holder), 2 * BRIEF_S)
    with event(site, "the holder loses IPv6 frames", LOSSY), faults.loss(site, site.holder, "IPv6", percent=30):
        wait_for(lambda: site.holder.role(site.address) == "standby", 2 * LONG_S, "the holder is relieved")


@scene(layouts=("pair",), layout="pair")
def back_to_mute_holder(site):
    """A mute holder opens flows that lead nowhere. It recovers, and soon gets the address back."""
    for _ in range(3):
        suffer(site, "the holder is mute", DEATH, faults.loss(site, site.holder, direction="out"), 2)
        suffer(site, "its successor stops", ORDERLY, faults.stopped(site, site.holder), BRIEF_S)


@scene(layouts=("pair",), layout="pair")
def back_to_unrouted_holder(site):
    """A holder without its own address opens flows, and cannot deliver their replies. It recovers, and soon gets the address back."""
    for _ in range(6):
        suffer(site, "the holder has no address", DEATH, faults.no_address(site, site.holder), 2)
        suffer(site, "its successor stops", ORDERLY, faults.stopped(site, site.holder), 1)


@scene()
def all_stopped(site):
    """All daemons stop by SIGTERM. The holder's stops last, and starts last."""
    with event(site, "all daemons stop", ORDERLY):
        for node in site.standbys:
            faults.stop(site, node, signal.SIGTERM)
        with faults.stopped(site, site.holder):
            time.sleep(BRIEF_S)
            for node in site.standbys:
                faults.start(site, node)
            time.sleep(LONG_S)


@scene()
def stubborn_router(site):
    """The router ignores gratuitous ARP, and the holder stops in order."""
    with event(site, "the holder stops, and the router does not follow", ORDERLY):
        with faults.stubborn_router(site), faults.stopped(site, site.holder):
            time.sleep(LONG_S)


@scene()
def pinned_router(site):
    """The router follows no announcement at all, and the holder gives up its role."""
    ways = [faults.stopped]
    if site.plan.layout == "cluster":
        ways.append(members.drained)
    for way in ways:
        with event(site, f"the router stays with the holder: {way.__name__}", ORDERLY):
            with faults.pinned_entry(site, site.lab.router), way(site, site.holder):
                time.sleep(LONG_S)


@scene()
def lost_proofs(site):
    """The holder stops in order, and the successor does not get the clients' answers to its first probes."""
    time.sleep(LONG_S)  # for enough connections whose server speaks first
    with event(site, "the holder stops, and the clients' first answers are lost", ORDERLY):
        with faults.first_acks_lost(site), faults.stopped(site, site.holder):
            time.sleep(BRIEF_S)


@scene(forward="dr")
def late_router(site):
    """With dr, the holder stops in order, and the router follows some seconds later."""
    with event(site, "the holder stops, and the router is late", ORDERLY):
        with faults.pinned_entry(site, site.lab.router):
            faults.stop(site, site.holder, signal.SIGTERM)
            time.sleep(BRIEF_S)
        time.sleep(BRIEF_S)
        faults.start(site, site.holder)


@scene()
def pinned_server(site):
    """A server follows no announcement, and the holder stops in order."""
    with event(site, "a server stays with the holder", ORDERLY):
        with faults.pinned_entry(site, site.farm.servers[0]), faults.stopped(site, site.holder):
            time.sleep(LONG_S)


@scene()
def blackout(site):
    """All nodes lose power right after an apply. One boots alone, and later the others."""
    first = site.standbys[0]
    changes.Unlisting(site, 1).make(site.holder)
    with event(site, "all nodes lose power", BLACKOUT, [first]):
        faults.cut_power(site, *site.nodes)
        faults.boot(site, first)
        site.settle([first])
    with event(site, "the other nodes boot", STANDBY):
        for node in site.standbys:
            faults.boot(site, node)


@scene(reset=True)
def name_server_silent(site):
    """A name replaces the servers' addresses, and DNS fails. Then nodes restart, boot and take over without it."""
    with names.name_server(site) as server:
        with event(site, "a name replaces the addresses", STANDBY):
            names.replace_addresses(site)
        with names.silence(site, server):
            with event(site, "DNS is silent", STANDBY):
                time.sleep(LONG_S)
            suffer(site, "the holder restarts", ORDERLY, faults.restarted(site, site.holder), 0)
            for _ in site.nodes:
                suffer(site, "the holder loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)


@scene(reset=True)
def server_returns(site):
    """With on_down: reset, a healthy server is drained, which resets nothing. Then each leaves the file, and returns."""
    _change_and_undo(site, changes.Drain(site, 1))
    for server in (1, 2):
        _change_and_undo(site, changes.Unlisting(site, server))


@scene()
def server_killed(site):
    """A server's program is killed. It is back before its check fails, and the other one's after that."""
    for number, seconds in ((1, 2), (2, LONG_S)):
        suffer(site, "a server is killed", SERVER, servers.killed(site, number), seconds)


@scene()
def server_silent(site):
    """A server loses all frames. It is back before its check fails, and the other one after that."""
    for number, seconds in ((1, 2), (2, 3 * BRIEF_S)):
        suffer(site, "a server is silent", SERVER, servers.silent(site, number), seconds)


@scene(reset=True)
def server_silent_reset(site):
    """The same with on_down: reset."""
    server_silent(site)


@scene()
def server_hung(site):
    """A server's program hangs, and its kernel accepts."""
    suffer(site, "a server hangs", SERVER, servers.hung(site, 1), 2 * BRIEF_S)


@scene()
def servers_restart(site):
    """One server restarts. Then all do in turn without a drain, each while the one before it may still be ejected."""
    suffer(site, "a server restarts", SERVER, servers.restarted(site, 1), 0)
    for seconds in (0, 0.3, 1):
        with event(site, "all servers restart in turn", SERVER):
            servers.restart_all(site, seconds)


@scene()
def server_restarts_slowly(site):
    """A server is away until its check has failed. The other one stops before the first has passed again."""
    with event(site, "the servers restart in turn, the first one slowly", SERVER):
        for number, seconds in ((1, CHECK_S), (2, 1)):
            with servers.restarted(site, number):
                time.sleep(seconds)


@scene()
def server_killed_at_failover(site):
    """A server is killed as the holder stops, and as the next one loses power. The successor has not seen the server fail."""
    for number, budget, fault in ((1, ORDERLY, faults.stopped), (2, DEATH, faults.no_power)):
        with event(site, "a server is killed", SERVER), servers.killed(site, number):
            strike(site, f"the holder: {fault.__name__}", budget, fault(site, site.holder), BRIEF_S)


@scene()
def standby_leaves(site):
    """A standby goes and returns in every way."""
    for way in (faults.full_disk, faults.shut_down, *members.WAYS[site.plan.layout]):
        suffer(site, f"a standby: {way.__name__}", STANDBY, way(site, site.standbys[0]), BRIEF_S)
    if site.plan.layout == "cluster":
        suffer(site, "a further node comes and goes", STANDBY, members.newcomer(site), BRIEF_S)


@scene()
def holder_leaves(site):
    """The holder gives up its role in every orderly way."""
    for way in (faults.stopped, faults.detached, faults.shut_down, *members.WAYS[site.plan.layout]):
        suffer(site, f"the holder: {way.__name__}", ORDERLY, way(site, site.holder), BRIEF_S)


@scene()
def handovers(site):
    """The holder stops in order ten times. Each time some UDP flow is younger than its copy."""
    for _ in range(10):
        suffer(site, "the holder stops", ORDERLY, faults.stopped(site, site.holder), 0)


@scene(on_nodes=True)
def servers_on_nodes(site):
    """The servers run on two of the nodes. The holder stops in order, and loses power whenever it is the third node."""
    for _ in range(6):
        if site.holder in site.nodes[:2]:
            suffer(site, "a holder with a server stops", ORDERLY, faults.stopped(site, site.holder), BRIEF_S)
        else:
            suffer(site, "the holder without a server loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)
        if site.plan.layout == "cluster" and site.holder in site.nodes[:2]:
            rival = site.others(site.holder)[0]
            with event(site, "the third node gets the address", ORDERLY), faults.stopped(site, rival), faults.stopped(site, site.holder):
                time.sleep(BRIEF_S)


@scene(layouts=("cluster",))
def leave_and_remove(site):
    """The holder leaves and is removed at once, five times. Its peers then renew their channels during the handover."""
    for _ in range(5):
        suffer(site, "the holder leaves", ORDERLY, members.left(site, site.holder), 1)


@scene()
def upgrade(site):
    """The nodes of --build restart as this tree's build, one by one. Then the holder loses power."""
    for node in site.nodes:
        budget = ORDERLY if node is site.holder else STANDBY
        with event(site, f"{node} is upgraded", budget), faults.restarted(site, node):
            node.host.use_build(BUILD)
    suffer(site, "the holder loses power", DEATH, faults.no_power(site, site.holder), BRIEF_S)
