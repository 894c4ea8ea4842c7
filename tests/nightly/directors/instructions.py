# SPDX-License-Identifier: BSD-2-Clause
"""The guest's part of tests/nightly/instructions. Arguments: "plain" or "all", and options of `fairlead-bench links`."""
import json
import subprocess
import sys
import tempfile

from lab.tools import ROOT

SIDES = {"plain": "routing,ipvs,tc,xdp", "all": "routing,ipvs,tc,xdp,nftables,ipvs-masquerade"}
# A minute's connections fill Fairlead's table. IPVS keeps closed ones for two minutes, so the warm-up is as long.
LOAD = ("--rate", "250", "--flows", "16384", "--warm", "115", "--rounds", "7")


def main(which, *options):
    with tempfile.NamedTemporaryFile("r") as file:
        subprocess.run([sys.executable, ROOT / "perf/links.py", "--sides", SIDES[which], "--live", *LOAD, *options, "--json", file.name], check=True)
        case, = json.load(file)["cases"]
    sides = {side["name"]: side for side in case["sides"]}
    counts = {name: side["ns"]["median"] for name, side in sides.items()}
    print(f"\n{'instructions':<20} {'in all':>8} {'above routing':>14}")
    for name, count in counts.items():
        print(f"{name:<20} {count:>8.0f} {count - counts['routing']:>14.0f}")
    faults = []
    for hook in "tc", "xdp":
        if counts[hook] >= counts["ipvs"]:
            faults.append(f"{hook} takes no fewer instructions than IPVS")
        if sides[hook]["with_warm_up"]["lost_syns"] or sides[hook]["with_warm_up"]["refused_syns"]:
            faults.append(f"{hook} has lost or refused SYNs")
    return "\n".join(faults) or 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
