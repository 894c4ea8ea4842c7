# SPDX-License-Identifier: BSD-2-Clause
"""
Draws a history from a seed. An episode is a method of Episode, which ROWS lists; it begins and ends with a settled site.

No design survives these, so they are never drawn:
- The holder dies while no standby has its flows.
- A standby reaches the router, but hears nothing of the holder, not even through a third node.
- All servers fail at once.
"""
import itertools
import random
import time

from . import changes, faults, members, servers
from .budgets import COMMAND, DEATH, LOSSY, ORDERLY, SERVER, STANDBY
from .events import WATCH_S, event, overlap, strike, suffer

PORTS = {"pair": ("4789/tcp", "4789/udp"), "cluster": ("4789/tcp", "4789/udp", "2377", "7946")}
OF_DAEMON = (faults.hung, faults.killed, faults.stopped, faults.restarted)
GENTLE = (*OF_DAEMON, faults.detached, faults.shut_down, faults.full_disk)
FATAL = (faults.no_power, faults.no_carrier)
HANDICAPS = (faults.no_default_route, faults.dead_gateway, faults.drained_locally, faults.small_mtu, faults.small_own_mtu,
             faults.no_address)
NEIGHBOURS = ("router", "server*")
NOTICE_S = 8  # after which a node knows of its handicap
LENGTHS_S = ((0, 1), (1, 4), (4, 10), (10, 25))
LONGEST_S = LENGTHS_S[-1][1]
LOSSY_S_MAX = 12  # after a longer loss, TCP's own pauses outlast the client's patience
RESTART_S_MAX = 1  # too short for a check to fail


class Episode:
    def __init__(self, site, draw, longest_s):
        self.site = site
        self.draw = draw
        self.longest_s = longest_s
        self.ports = PORTS[site.plan.layout]
        self.standby = draw.choice(site.standbys)

    # -- ingredients -------------------------------------------------------------------------------
    def _seconds(self):
        shortest, longest = self.draw.choice(LENGTHS_S)
        return min(self.draw.uniform(shortest, longest), self.longest_s)

    def _one_of(self, ways, node):
        return self.draw.choice(ways)(self.site, node)

    def _loss(self, node, frames, percent=None, peer=None):
        percent = percent or self.draw.choice((100, self.draw.randint(1, 99)))
        return faults.loss(self.site, node, frames, self.draw.choice(faults.DIRECTIONS), percent, peer)

    def _port_loss(self, node, *further_frames):
        peer = self.draw.choice(self.site.others(node)).name
        return self._loss(node, self.draw.choice((*self.ports, *further_frames)), peer=self.draw.choice((None, None, peer)))

    def _standby_loss(self, node):
        if self.draw.random() < 0.5:
            return self._port_loss(node, "ARP/ND")
        return self._loss(node, "all", peer=self.draw.choice((None, None, None, *NEIGHBOURS)))

    def _standby_fault(self, node):
        if self.draw.random() < 0.6:
            return self._standby_loss(node)
        return self._one_of(GENTLE + FATAL, node)

    def _death(self):
        if self.draw.random() < 0.5:
            return self._loss(self.site.holder, "all", percent=100)
        return self._one_of((*FATAL, faults.no_address), self.site.holder)

    def _server(self):
        return self.draw.randint(1, len(self.site.server_addresses))

    def _change(self):
        return self.draw.choice(changes.WAYS)(self.site, self._server())

    def _suffer(self, name, budget, fault):
        suffer(self.site, name, budget, fault, self._seconds())

    # -- only standbys are touched -----------------------------------------------------------------
    def standby_fails(self):
        self._suffer("a standby fails", STANDBY, self._standby_fault(self.standby))

    def standbys_fail_at_once(self):
        candidates = [self._standby_loss(node) for node in self.site.standbys]
        candidates += [self._one_of(GENTLE + FATAL, node) for node in self.site.standbys]
        chosen = self.draw.sample(candidates, self.draw.randint(2, len(candidates)))
        with event(self.site, "faults of standbys overlap", STANDBY):
            overlap([(fault, self.draw.uniform(0, 3), self._seconds()) for fault in chosen])

    def standby_loses_peer(self):
        peer = self.draw.choice(self.site.others(self.standby))
        self._suffer("a standby loses one peer", STANDBY, self._loss(self.standby, "all", peer=peer.name))

    def standby_leaves(self):
        self._suffer("a standby goes and returns", STANDBY, self._one_of(members.WAYS[self.site.plan.layout], self.standby))

    def standby_is_handicapped(self):
        self._suffer("a standby could not serve well", STANDBY, self._one_of(HANDICAPS, self.standby))

    def node_visits(self):
        self._suffer("a further node comes and goes", STANDBY, members.newcomer(self.site))

    # -- the holder's kernel forwards, or it hands over --------------------------------------------
    def holder_rests(self):
        self._suffer("the holder's daemon or disk is out", ORDERLY, self._one_of(GENTLE, self.site.holder))

    def holder_loses_port(self):
        self._suffer("the holder loses a port", ORDERLY, self._port_loss(self.site.holder))

    def holder_leaves(self):
        self._suffer("the holder goes and returns", ORDERLY, self._one_of(members.WAYS[self.site.plan.layout], self.site.holder))

    def neighbour_misses_handover(self):
        neighbour = self.draw.choice((self.site.lab.router, *self.site.farm.servers))
        with event(self.site, "the holder stops, and a neighbour does not follow", ORDERLY):
            with faults.pinned_entry(self.site, neighbour), faults.stopped(self.site, self.site.holder):
                time.sleep(self._seconds())

    # -- the holder fails its clients --------------------------------------------------------------
    def holder_dies(self):
        self._suffer("the holder is lost", DEATH, self._death())

    def holder_dies_with_one_heir(self):
        with event(self.site, "one of two standbys fails", STANDBY), self._standby_fault(self.standby):
            time.sleep(self._seconds())
            strike(self.site, "the holder is lost", DEATH, self._death(), self._seconds())

    def holder_dies_beside_handicapped(self):
        handicaps = [handicap(self.site, self.standby) for handicap in HANDICAPS]
        handicaps += [self._loss(self.standby, "all", percent=100, peer=neighbour) for neighbour in NEIGHBOURS]
        with event(self.site, "one of two standbys could not serve well", STANDBY), self.draw.choice(handicaps):
            time.sleep(NOTICE_S)
            strike(self.site, "the holder is lost", DEATH, self._death(), self._seconds())

    def holder_is_lossy(self):
        """Without ARP, the holder loses its clients' packets too as soon as a neighbour's entry expires."""
        if self.draw.random() < 0.3:
            fault = self._loss(self.site.holder, "ARP/ND")
        else:
            fault = self._loss(self.site.holder, "all", percent=self.draw.randint(1, 99))
        seconds = min(self._seconds(), LOSSY_S_MAX)
        suffer(self.site, "the holder's link is lossy", LOSSY, fault, seconds)
        time.sleep(seconds)  # TCP's backoff must not reach into the next fault

    # -- the nodes run the servers, so they keep their links and their data planes -------------------
    def _harmless_to_servers(self, node):
        of_members = members.WAYS["cluster"] if self.site.plan.layout == "cluster" else ()
        return self._one_of((*OF_DAEMON, faults.stopped, faults.full_disk, *of_members), node)

    def standby_steps_aside(self):
        self._suffer("a standby steps aside", STANDBY, self._harmless_to_servers(self.standby))

    def holder_steps_aside(self):
        self._suffer("the holder steps aside", ORDERLY, self._harmless_to_servers(self.site.holder))

    # -- a server fails ----------------------------------------------------------------------------
    def server_fails(self):
        self._suffer("a server's program is out", SERVER, self._one_of((servers.killed, servers.restarted, servers.hung), self._server()))

    def server_is_silent(self):
        seconds = min(self._seconds(), LOSSY_S_MAX)
        suffer(self.site, "a server is silent", SERVER, servers.silent(self.site, self._server()), seconds)
        time.sleep(seconds)  # TCP's backoff must not reach into the next fault

    def servers_restart(self):
        with event(self.site, "all servers restart in turn", SERVER):
            servers.restart_all(self.site, self.draw.uniform(0, RESTART_S_MAX))

    def server_dies_with_holder(self):
        with event(self.site, "a server is killed", SERVER), servers.killed(self.site, self._server()):
            time.sleep(self.draw.choice((0, self._seconds())))
            strike(self.site, "the holder is lost", DEATH, self._death(), self._seconds())

    # -- commands ----------------------------------------------------------------------------------
    def _undo(self, change):
        with event(self.site, "the server is put back", COMMAND):
            change.undo(self.draw.choice(self.site.nodes))

    def server_changes(self):
        change = self._change()
        with event(self.site, "a server is taken out", COMMAND):
            change.make(self.draw.choice(self.site.nodes))
        self._undo(change)

    def server_changes_past_holder(self):
        change = self._change()
        holder = self.site.holder
        candidates = [self._port_loss(holder)]
        if self.site.plan.layout == "cluster":
            candidates += [faults.loss(self.site, holder, "2377"), faults.full_disk(self.site, holder), self._one_of(OF_DAEMON, holder)]
        with event(self.site, "a server is taken out while the holder has trouble", ORDERLY), self.draw.choice(candidates):
            time.sleep(self._seconds())
            change.make(self.standby)
            time.sleep(WATCH_S)
        self._undo(change)

    def server_changes_past_standby(self):
        """The standby with the old file must not inherit the address."""
        change = self._change()
        with event(self.site, "a standby misses a change", STANDBY), faults.loss(self.site, self.standby, "2377"):
            change.make(self.site.holder)
            strike(self.site, "the holder is lost", DEATH, self._death(), self._seconds())
        self._undo(change)


# The episodes and their weights. Each round plays one of every row, so that even a short history tries all budgets.
ROWS = (
    {Episode.standby_fails: 4, Episode.standbys_fail_at_once: 4, Episode.standby_loses_peer: 1, Episode.standby_leaves: 2,
     Episode.standby_is_handicapped: 1, Episode.node_visits: 1},
    {Episode.holder_rests: 4, Episode.holder_loses_port: 1, Episode.holder_leaves: 2, Episode.neighbour_misses_handover: 1},
    {Episode.holder_dies: 4, Episode.holder_dies_with_one_heir: 2, Episode.holder_is_lossy: 2, Episode.holder_dies_beside_handicapped: 1},
    {Episode.server_changes: 2, Episode.server_changes_past_holder: 3, Episode.server_changes_past_standby: 1},
)
# It ends each round, where the node sees the servers' replies.
ROW_OF_SERVERS = {Episode.server_fails: 3, Episode.server_is_silent: 2, Episode.servers_restart: 2, Episode.server_dies_with_holder: 1}
ROWS_ON_NODES = (
    {Episode.standby_steps_aside: 1},
    {Episode.holder_steps_aside: 1},
    {Episode.holder_steps_aside: 3, Episode.holder_loses_port: 1},
    {Episode.server_changes: 2, Episode.server_changes_past_holder: 3},
)
NEED_CLUSTER = (Episode.standby_loses_peer, Episode.node_visits, Episode.holder_dies_with_one_heir,
                Episode.holder_dies_beside_handicapped, Episode.server_changes_past_standby)


def play_episode(site, seed, number, longest_s=LONGEST_S):
    """Its draws depend on the seed, its number and the plan alone, so that it can be replayed without the earlier ones."""
    rows = ROWS_ON_NODES if site.plan.on_nodes else ROWS
    last = [ROW_OF_SERVERS] if site.plan.forward == "fullnat" and not site.plan.on_nodes else []
    round_number, place = divmod(number - 1, len(rows) + len(last))
    row = (random.Random(f"round {seed} {round_number}").sample(rows, len(rows)) + last)[place]
    possible = [method for method in row if site.plan.layout == "cluster" or method not in NEED_CLUSTER]
    draw = random.Random(f"episode {seed} {number}")
    method, = draw.choices(possible, [row[each] for each in possible])
    site.note(f"-- episode {number}")
    method(Episode(site, draw, longest_s))


def play(site, seed, seconds, first=1):
    """Plays at least one episode, and begins none after so many seconds."""
    end = time.monotonic() + seconds
    for number in itertools.count(first):
        play_episode(site, seed, number)
        if time.monotonic() >= end:
            return
