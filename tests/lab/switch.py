# SPDX-License-Identifier: BSD-2-Clause
"""Frames that the lab's switch loses while every carrier stays up. A match is the beginning of an nftables rule."""
import contextlib
import itertools

_tables = itertools.count()


def port(protocol, number):
    return (f"{protocol} sport {number}", f"{protocol} dport {number}")


EVERYTHING = ("",)
LARGE = ("meta length > 1450",)
NEIGHBOURS = ("ether type arp", "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert }")
PROBES = ("arp saddr ip 0.0.0.0", "ip6 saddr :: icmpv6 type nd-neighbor-solicit",
          "ip6 length > 32 icmpv6 type nd-neighbor-solicit")  # an ordinary solicitation has no option but the sender's MAC


def gratuitous(address):
    """Announcements for which nobody has asked. Bit 33 of an advertisement is its flag "solicited"."""
    if ":" in address:
        return ("icmpv6 type nd-neighbor-advert @th,33,1 0",)
    return (f"arp saddr ip {address} arp daddr ip {address}",)


def flooded(matches):
    """Only their broadcasts and multicasts."""
    return [f"@ll,7,1 1 {match}" for match in matches]


def between(senders, receivers, matches):
    """Narrows the matches to the ports of these machines, which are given by name or wildcard. None: any."""
    entering = f'iifname "{senders}"' if senders else ""
    leaving = f'oifname "{receivers}"' if receivers else ""
    return [f"{entering} {leaving} {match}" for match in matches]


@contextlib.contextmanager
def filtering(lab, definitions, rules):
    """Runs the rules on each frame. definitions: the sets and chains that they name. Yields the table, as nft names it."""
    table = f"bridge loss{next(_tables)}"
    lines = [f"table {table} {{", *definitions, "chain frames {", "type filter hook forward priority 0;", *rules, "}", "}"]
    lab.switch.run(["nft", "-f", "-"], input="\n".join(lines) + "\n")
    try:
        yield table
    finally:
        lab.switch.run(f"nft delete table {table}")


def dropping(lab, matches, percent=100):
    """Each frame has one draw, even if it fits several matches."""
    chance = f"numgen random mod 100 < {percent}" if percent < 100 else ""
    return filtering(lab, [f"chain lossy {{ {chance} drop; }}"], [f"{match} goto lossy" for match in matches])
