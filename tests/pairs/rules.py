# SPDX-License-Identifier: BSD-2-Clause
"""
What the manual says about combinations. A *fact* is a key that a service has, or a circumstance under which it runs.
A rule is a text of facts that hold together, in which "a|b" is either, and "?key" the key that is probed.
"""
import itertools

MODES = ("static", "cluster", "library")
HOOKS = ("tc", "xdp", "dpdk")
KINDS = ("servers", "namespaces", "tasks")
FORWARDS = ("fullnat", "nat", "dr", "ipip", "gue")
SOURCES = ("route-source", "own-source", "announced-source", "floating-source")
FAMILIES = ("ipv4", "ipv6")
PHASES = ("before", "after")
DIMENSIONS = (MODES, HOOKS, KINDS, FORWARDS, SOURCES, FAMILIES, PHASES)
CIRCUMSTANCES = tuple(itertools.chain(*DIMENSIONS))

DIRECT = "dr|ipip|gue"
LISTED = "own-source|announced-source|floating-source"
OF_SERVERS = "server.name|server.port|server.backup|server.forward|server.check|server.max_connections"
FOR_UDP = "udp_one_reply|udp_no_reply|udp_per_datagram"
FOR_SERVERS = f"forward|check|sources|gue_port|port_reuse|{FOR_UDP}|on_down|hairpin|proxy_protocol|retries|log|timeouts"

# The keys that a fact brings along.
NEEDS = {
    f"nat|{DIRECT}": "forward",
    LISTED: "sources",
    "announced-source": "announce",
    "announce": "addresses",
    FOR_UDP: "port.protocol",
    "?addresses ipv6": "families",  # for its control
    "?on_down servers": "check",
    "?timeouts servers": "server.max_connections",
    "?scheduler=fo|?scheduler=wlc": "scheduler",
}

# Sites that do not exist. With IPv6 servers the kernel would open DPDK's IPv4 flows too.
IMPOSSIBLE = ("library dpdk", "cluster namespaces", "static|library tasks", "dpdk ipv6")

# The product must refuse these, and name a key of the pair.
REFUSED = (
    f"eject|proxy_protocol|retries|port.target|server.port {DIRECT}",
    f"sources|port_reuse|udp_one_reply nat|{DIRECT}",
    f"hairpin fullnat|{DIRECT}",
    "gue_port fullnat|nat|dr|ipip",
    f"udp_no_reply udp_one_reply|{DIRECT}",
    "udp_per_datagram affinity|?scheduler=wlc",
    "?scheduler=fo max_connections|slow_start|udp_per_datagram",
    "return|syn_cookies servers",
    "constraints static|library",
    f"{FOR_SERVERS} namespaces|tasks",
    f"{OF_SERVERS} namespaces",
    "ring_size tasks",
)

# The key has no effect, but earlier releases took the file. The product must name it in a warning.
WARNED = ("?ring_size scheduler servers",)

# No probe can tell these from their controls. A pair that has no other row is reported with the reason.
UNOBSERVABLE = {
    "sources route-source": "the route's source is the absence of `sources`",
    "?forward fullnat": "fullnat is the default; server.forward probes it",
    "?families addresses": "the addresses decide the families",
    "?families dpdk": "the sites with DPDK have no IPv6, whose flows to servers the kernel keeps",
    f"?families ipv4 nat|{DIRECT}": "these servers take no clients of the other family",
    "?udp_one_reply udp_per_datagram": "udp_per_datagram ends a flow with its reply too",
    "?scheduler=fo namespaces|tasks": "only servers have an order",
    "?ring_size scheduler namespaces": "the scheduler overrules the ring's choice",
    f"?name|?backends|?server.address|port.published|constraints|server.weight|server.state|{OF_SERVERS} tasks":
        "a service of tasks has no label for it",
}


def _parse(rule):
    return [frozenset(word.split("|")) for word in rule.split()]


_PARSED = {rule: _parse(rule) for rule in (*NEEDS, *IMPOSSIBLE, *REFUSED, *WARNED, *UNOBSERVABLE)}


def matching(rules, facts):
    return [rule for rule in rules if not any(map(facts.isdisjoint, _PARSED[rule]))]


def completed(facts):
    """With all that they need."""
    facts = frozenset(facts)
    while missing := {NEEDS[rule] for rule in matching(NEEDS, facts)} - facts:
        facts |= missing
    if "ipv6" in facts and "addresses" not in facts:
        facts |= {"families"}
    return facts


def named_facts():
    return {fact.lstrip("?") for words in _PARSED.values() for word in words for fact in word} | set(NEEDS.values())
