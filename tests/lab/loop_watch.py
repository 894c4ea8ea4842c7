# SPDX-License-Identifier: BSD-2-Clause
"""What held up a daemon's event loop: loop_watch.so writes it into the daemon's log, here it gets names."""
import bisect
import functools
import re
import subprocess

from .tools import BUILD

HELD = b"event loop held for "
CERTAIN_MS = 500
DAEMON = BUILD / "agent/daemon/fairleadd"


@functools.cache
def _functions(program):
    """A program's functions as (where each begins, names)."""
    lines = subprocess.run(["nm", "--numeric-sort", "--defined-only", program], stdout=subprocess.PIPE, text=True,
                           check=True).stdout.splitlines()
    found = [(int(address, 16), name) for address, kind, name in map(str.split, lines) if kind in "tT"]
    return [address for address, _ in found], [name for _, name in found]


def _name(address, program):
    begins, names = _functions(program)
    at = bisect.bisect_left(begins, address) - 1  # a return address lies behind the call
    return names[at] if at >= 0 else hex(address)


def is_fault(lines):
    """A virtual machine's host can delay any callback once, and the guest counts that as CPU time."""
    return len(lines) > 1 or any(int(re.search(r"held for (\d+) ms", line)[1]) >= CERTAIN_MS for line in lines)


def findings(log_path, program=DAEMON):
    """Each callback that took too long, with the functions that were running then, the innermost first."""
    with open(log_path, "rb") as log:
        lines = [line.decode(errors="replace").strip() for line in log if HELD in line]
    return [re.sub(r"\+0x([0-9a-f]+)", lambda match: _name(int(match[1], 16), program), line) for line in lines]
