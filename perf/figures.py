# SPDX-License-Identifier: BSD-2-Clause
"""Reads the benchmarks' JSON into the parts of a report. Files of version 0.2.0 lack titles and most caveats."""
import dataclasses
import json
import pathlib
import statistics
import typing

from e2e.machine import BUSY_PERCENT, FOREIGN_PERCENT
from e2e.report import KINDS as LOADS
from e2e.report import LINKS

Record = dict[str, typing.Any]
ROUNDS_MIN = 3  # for a spread that means anything
NOISE = "too small to tell from the noise of the measurement"  # of a difference
PACKET_TERMS = {
    "MAC swap, bare encapsulation": "Baselines: programs that only send a packet back, or only add a tunnel header.",
    "entry": "A client's packet, which the node tunnels to one of 100 backends.",
    "task here": "A client's packet for a container (a task) on the same node.",
    "host side": "A tunnelled packet at the backend's node.",
    "sh, rr, lc, sed, nq, twos": "Schedulers, named as in IPVS. Other rows use the default, consistent hashing.",
    "redirected, search": "Packets of a connection whose backend is on another node than the hash now says.",
    "not ours": "Packets for no published port, which go on to the kernel."}


@dataclasses.dataclass(frozen=True)
class Figure:
    """
    One row. group and name are keys, by which `compare` pairs two runs; heading and title are their words for readers.
    A row without a median has a note that says why. columns: {heading with unit: value, None if unknown}.
    """
    suite: str
    group: str
    name: str
    heading: str
    title: str
    unit: str
    more_is_better: bool = False
    median: float | None = None
    p10: float | None = None
    p90: float | None = None
    columns: dict[str, float | None] = dataclasses.field(default_factory=dict)
    notes: list[str] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Part:
    """One benchmark. failure: why it has no figures, or why they may be wrong. legend: {a row's title: what it is}."""
    name: str
    title: str
    method: str
    rounds: int | None = None
    failure: str = ""
    facts: list[str] = dataclasses.field(default_factory=list)
    warnings: list[str] = dataclasses.field(default_factory=list)
    legend: dict[str, str] = dataclasses.field(default_factory=dict)
    figures: list[Figure] = dataclasses.field(default_factory=list)
    output: str = ""


def _spread(row: Record, factor: float = 1) -> Record:
    return {key: row[key] * factor for key in ("median", "p10", "p90")}


def _packet(part: Part, found: Record) -> None:
    part.rounds = found.get("rounds")
    if "repeat" in found:
        part.facts.append(f"{found['repeat']:,} packets in each round. \"Many\" flows are {found['flows']:,}.")
    for is_wrong, warning in ((found.get("jit") is False, "The BPF JIT is off, so all figures are far too high."),
                              (found.get("bpf_stats"), "kernel.bpf_stats_enabled is on, so all figures are too high."),
                              (found.get("busy_rounds"), f"{found.get('busy_rounds')} rounds began on a busy machine.")):
        part.warnings += [warning] if is_wrong else []
    part.legend |= PACKET_TERMS
    for case in found["cases"]:
        title = case.get("title", case["name"])
        notes = [f"{case['evicted']:,} flows found their bucket full"] if case.get("evicted") else []
        notes += [NOISE] if case["net_ns"]["p10"] <= 0 else []
        part.figures.append(Figure("packet", "packet", case["name"], "Time for a packet, above an empty program", title, "ns",
                                   notes=notes, **_spread(case["net_ns"])))


def _costs(part: Part, found: Record) -> None:
    for table in found["tables"]:
        where = {"wire": ", frames of MTU size", "virtual": ", virtual uplinks"}.get(table.get("links"), "")
        part.warnings += [f"{title} was left out; it {why}" for title, why in table.get("left_out", {}).items()]
        part.legend |= table.get("legend", {})
        for kind, rows in table["kinds"].items():
            heading = table.get("titles", {}).get(kind, kind) + where
            for row in rows:
                part.rounds = len(row.get("rounds", ())) or None
                notes = [NOISE] if row["p10"] <= 0 else []
                part.figures.append(Figure(part.name, f"{part.name} {kind}{where}", row["name"], heading,
                                           row.get("title", row["name"]), table["unit"], notes=notes,
                                           columns={"ratio to first": row.get("ratio")}, **_spread(row)))


def _balancer_columns(row: Record, first: Record) -> dict[str, float | None]:
    ratios = [mine["per_second"] / other["per_second"] for mine, other in zip(row["each_round"], first["each_round"])
              if other["per_second"]]
    return {"ratio to first": statistics.median(ratios) if ratios else None, "p50 ms": row["latency_ms"]["p50"],
            "p99 ms": row["latency_ms"]["p99"], "CPU us/request": row["cpu_us"], "failed": row["failed"]}


def _balancer_notes(row: Record) -> typing.Iterator[str]:
    for number, one in enumerate(row["each_round"], 1):
        if one["failed"]:
            yield f"round {number}: {one['notes'][0]}"
    if row["client_busy"] > 0.9:
        yield f"bound by the client, which used up to {100 * row['client_busy']:.0f} % of a CPU: raise --threads"
    if row["answered"] and row["latency_ms"]["p99"] is None:
        yield "too few samples for p99 in a round"
    if row["answered"] and len(row["backends"]) < 2:
        yield "only one server responded"


def _balancers(part: Part, found: list[Record]) -> None:
    headings = {"requests": "Requests on keep-alive connections", "connections": "A new connection for each request"}
    measured = [row for row in found if "each_round" in row]
    for row in found:
        # Rows without a title are of version 0.2.0, which measured another path.
        figure = Figure("balancers", f"balancers {row['mode']} {'title' in row}", row["target"], headings[row["mode"]],
                        row.get("title", row["target"]), "requests a second", True)
        if "left_out" in row:
            figure.notes.append(f"left out; it {row['left_out']}")
        else:
            figure = dataclasses.replace(figure, median=row["per_second"], p10=row["per_second_p10"], p90=row["per_second_p90"])
        if "each_round" in row:
            figure.columns.update(_balancer_columns(row, next(first for first in measured if first["mode"] == row["mode"])))
            figure.notes.extend(_balancer_notes(row))
            part.legend[row["title"]] = row["description"]
        part.figures.append(figure)
    if measured:
        row = measured[0]
        part.rounds = row["rounds"]
        part.facts.append(f"Each measurement: {row['seconds']:g} s, {row['connections']} connections, client threads: {row['threads']}.")
        if (waited := max(row["client_waited"] for row in measured)) > 0.1:
            part.warnings.append(f"The client waited for a CPU for up to {100 * waited:.0f} % of a measurement. The machine "
                                 "limits the rates, and the latencies include that wait.")


def _paths(part: Part, found: Record) -> None:
    for table in found["tables"]:
        titles, links = table.get("titles", {}), table["links"]
        part.facts.append(f"{LINKS[links][0].upper()}{LINKS[links][1:]}.")
        part.legend |= table.get("legend", {})
        part.warnings += [f"{titles.get(name, name)} was left out; it failed: {why}" for name, why in table.get("left_out", {}).items()]
        for kind, (heading, unit, factor, cost) in LOADS.items():
            for name in table.get("rounds", table["summary"]):
                rounds, row = table.get("rounds", {}).get(name, {}).get(kind, []), table["summary"].get(name, {}).get(kind)
                failed = [one["failed"] for one in rounds if one["failed"]]
                notes = [f"{len(failed)} of {len(rounds)} rounds had failures, and do not count"] if failed else []
                columns = {"p99 ms": (row or {}).get("p99_ms")} if cost == "us/request" else {}
                columns |= {f"CPU {cost}": (row or {}).get("cpu_us"), "failed": sum(failed) if rounds else None}
                if row or rounds:
                    part.rounds = len(rounds) or None
                    part.figures.append(Figure("paths", f"paths {kind} {links}", name, heading, titles.get(name, name), unit, True,
                                               columns=columns, notes=notes, **(_spread(row, factor) if row else {})))


class Suite(typing.NamedTuple):
    title: str
    reader: typing.Callable[[Part, typing.Any], None]
    method: str


SHARED = ("All hosts are network namespaces of one machine and share its CPUs, so a ratio understates the difference between "
          "two load balancers, and no figure predicts a real network.")
SUITES = {
    "balancers": Suite("Load balancers in front of the same servers", _balancers,
                       "One HTTP client, one load balancer at a time, and two nginx servers with a 5-byte page. Each client "
                       f"connection sends its next request when it has a response. {SHARED} CPU time is that of client, load "
                       "balancer and servers together, in the rounds that other programs did not disturb. Failed requests are "
                       "not in the rate or the latency."),
    "paths": Suite("Whole paths through the mesh", _paths,
                   "A client reaches two nginx containers on two hosts through a third host and a VXLAN tunnel. The loads are "
                   f"wrk and one TCP stream. {SHARED} CPU time is that of all hosts together."),
    "packet": Suite("A packet in the XDP program", _packet,
                    "Fairlead's XDP program runs on frames in memory, by BPF_PROG_TEST_RUN. The times leave out the NIC, its "
                    "driver and the sending. The manual's page on benchmarking explains each row."),
    "overlay": Suite("Overlay networks", _costs,
                     "TCP and UDP between two tasks on two hosts, which are network namespaces. A figure is the CPU time of "
                     "both ends and the kernel for one operation."),
    "dns": Suite("DNS for tasks", _costs,
                 "The CPU time of a query and its answer, minus the time that the client needs to send itself such a message."),
}


def part_of(name: str, found: typing.Any, run: Record) -> Part:
    """found: the benchmark's JSON, or None. run: the machine's load, as far as it is known."""
    part = Part(name, SUITES[name].title, SUITES[name].method)
    if found is not None:
        SUITES[name].reader(part, found)
    if run:
        before, others = run["busy_before_percent"], run["foreign_percent"]
        load = f"The machine was {before:.0f} % busy at the start, and other programs used {others:.0f} % of it during the run."
        if before >= BUSY_PERCENT or others >= FOREIGN_PERCENT:
            part.warnings.insert(0, f"{load} These figures are not reliable.")
        else:
            part.facts.append(load)
    if part.rounds:
        part.facts.insert(0, f"Interleaved rounds: {part.rounds}.")
        if part.rounds < ROUNDS_MIN:
            part.warnings.append(f"With fewer than {ROUNDS_MIN} rounds the spread is unknown, and a difference may be chance.")
    return part


def read(folder: pathlib.Path) -> list[Figure]:
    """The measured figures in a folder that `fairlead-bench all` has filled."""
    return [figure for name in SUITES if (folder / f"{name}.json").exists()
            for figure in part_of(name, json.loads((folder / f"{name}.json").read_text()), {}).figures if figure.median is not None]


def grouped(figures: list[Figure]) -> list[list[Figure]]:
    groups: dict[str, list[Figure]] = {}
    for figure in figures:
        groups.setdefault(figure.group, []).append(figure)
    return list(groups.values())
