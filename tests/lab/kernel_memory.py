# SPDX-License-Identifier: BSD-2-Clause
"""What a host's BPF objects take: the maps that are pinned or that its daemon has open, their programs, and the BTF of both."""
import collections
import contextlib
import json
import pathlib
import re

MIB = 1 << 20


def possible_cpus():
    return int(re.findall(r"\d+", pathlib.Path("/sys/devices/system/cpu/possible").read_text())[-1]) + 1


class KernelMemory:
    """parts: {(kind, name): bytes}. cpus: as on a machine with so many possible CPUs, by the sizes of the per-CPU values."""

    def __init__(self, host, cpus=None):
        all_maps = _listed(host, "map")
        own = _open_maps(host) | {number for number, each in all_maps.items() if each.get("pinned")}
        programs = [each for each in _listed(host, "prog").values() if own & set(each.get("map_ids", ()))]
        own.update(*(each["map_ids"] for each in programs))
        maps = [each for number, each in all_maps.items() if number in own]
        further_cpus = cpus - possible_cpus() if cpus else 0
        self.parts = collections.Counter()
        for each in maps:
            self.parts["maps", each.get("name")] += each["bytes_memlock"] + further_cpus * _bytes_per_cpu(each)
        for each in programs:
            self.parts["programs", each["name"]] += each["bytes_memlock"] + each.get("bytes_jited", 0)
        # Not by a map's btf_id: on Linux 6.18, bpftool shows that of the map before for one without BTF, even another host's.
        for each in _listed(host, "btf").values():
            if own & set(each["map_ids"]) or any(program["id"] in each["prog_ids"] for program in programs):
                self.parts["BTF", "BTF"] += each["size"]
        self.names = {name for _, name in self.parts}
        self.mib = self.parts.total() / MIB
        self.mib_per_cpu = sum(map(_bytes_per_cpu, maps)) / MIB

    def __str__(self):
        largest = ", ".join(f"{name} {size / MIB:.2f}" for (_, name), size in self.parts.most_common(8))
        return f"{self.mib:.2f} MiB, of which {self.mib_per_cpu:.2f} for each possible CPU; {largest}"


def entries(host, name):
    """Of a pinned table."""
    return json.loads(host.output(f"bpftool -j map show pinned /sys/fs/bpf/fairlead/maps/{name}"))["max_entries"]


def _listed(host, kind):
    """The objects of all hosts, but only with this one's pins."""
    return {each["id"]: each for each in json.loads(host.output(f"bpftool --json --bpffs {kind} show"))}


def _open_maps(host):
    numbers = set()
    for path in pathlib.Path(f"/proc/{host.daemon.process.pid}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):  # a health check's socket
            numbers.update(map(int, re.findall(r"map_id:\s+(\d+)", path.read_text())))
    return numbers


def _bytes_per_cpu(each):
    return (each["bytes_value"] + 7) // 8 * 8 * each["max_entries"] if "percpu" in str(each["type"]) else 0
