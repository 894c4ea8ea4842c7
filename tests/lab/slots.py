# SPDX-License-Identifier: BSD-2-Clause
"""The tail-call slots of a node's pinned program arrays (bpf/slots.h)."""
import contextlib
import json

PINS = "/sys/fs/bpf/fairlead"


def _number(printed):
    return int.from_bytes(bytes(int(byte, 16) for byte in printed), "little")


def filled(host):
    """{(array, slot): (path, program id)}. The array of tc's stages is called "stages"."""
    found = {}
    for path in host.output(f"ls -d {PINS}/stages/* {PINS}/maps/fl_ipv6_*").split():
        array = "stages" if "/stages/" in path else path.rsplit("/", 1)[1].removesuffix("_dispatched")
        for entry in json.loads(host.output(f"bpftool --json map dump pinned {path}")):
            if isinstance(entry.get("value"), list):
                found[array, _number(entry["key"])] = path, _number(entry["value"])
    return found


def program_name(host, place):
    return json.loads(host.output(f"bpftool --json prog show id {filled(host)[place][1]}"))["name"]


@contextlib.contextmanager
def emptied(host, place):
    """The daemon must live meanwhile, because its descriptor keeps the program."""
    path, program = filled(host)[place]
    host.run(f"bpftool map delete pinned {path} key {place[1]} 0 0 0")
    try:
        yield
    finally:
        host.run(f"bpftool map update pinned {path} key {place[1]} 0 0 0 value id {program}")
