# SPDX-License-Identifier: BSD-2-Clause
"""A report as text, JSON and HTML. All three are made from the same parts, so that each has every caveat."""
import dataclasses
import json
import subprocess
import textwrap
import time
from html import escape

import needs
from e2e.machine import CORES, kernel, processor
from figures import ROUNDS_MIN, Figure, Part, Record, grouped

WIDTH = 120
READING = ("Figures are medians of the rounds. The spread goes from the rounds' 10th to their 90th percentile. "
           "p50 and p99 are percentiles of the latency, \"us\" are microseconds, and \"-\" is unknown.")
STYLE = """
:root { color-scheme: light dark; --bar: #9db3c4; --ours: #2b8cb8; --line: #8885; --warn: #b45309; --fail: #c62828; }
@media (prefers-color-scheme: dark) { :root { --bar: #5b7387; --ours: #3a93bb; --warn: #f0a94b; --fail: #ff7b72; } }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 68rem; margin: 2rem auto; padding: 0 1rem; }
h2 { margin-top: 3rem; } h3 { font-size: 1rem; margin: 1.8rem 0 .3rem; } h3 span { font-weight: normal; }
.scroll, pre { overflow-x: auto; } pre { font-size: 12px; }
table { border-collapse: collapse; width: 100%; }
th, td { padding: .2rem .9rem .2rem 0; font-weight: normal; text-align: right; white-space: nowrap; font-variant-numeric: tabular-nums; }
tbody { border-top: 1px solid var(--line); } thead { font-size: 13px; }
tbody th, td.note { text-align: left; white-space: normal; } tbody th { width: 17rem; min-width: 9rem; }
td.note { color: var(--warn); padding-left: 1rem; } td.bar { width: 22%; min-width: 6rem; }
svg { display: block; } rect { fill: var(--bar); } .ours rect { fill: var(--ours); } line { stroke: currentColor; }
.warning, .failure { border-left: 4px solid var(--warn); padding: .2rem .7rem; margin: .5rem 0; background: #8881; }
.failure { border-color: var(--fail); }
dl { display: grid; grid-template-columns: fit-content(17rem) 1fr; gap: .2rem 1.2rem; } dt { font-weight: 600; } dd { margin: 0; }
"""


def about() -> Record:
    version = subprocess.run([needs.ours("fairlead-bench"), "--version"], stdout=subprocess.PIPE, text=True, check=True).stdout
    return {"version": version.strip().removeprefix("fairlead-bench "), "date": time.strftime("%Y-%m-%d %H:%M %Z"),
            "kernel": kernel(), "processor": processor(), "cores": CORES}


def _about(found: Record) -> dict[str, str]:
    return {"Version": f"fairlead-bench {found['version']}", "Date": found["date"], "Kernel": f"Linux {found['kernel']}",
            "CPU": f"{found['cores']} x {found['processor']}"}


def number(value: float | None) -> str:
    """Counts in full, measurements with about three digits."""
    if value is None:
        return "-"
    return f"{value:,.{0 if isinstance(value, int) or abs(value) >= 100 else 1 if abs(value) >= 10 else 2}f}"


def _has_spread(part: Part) -> bool:
    return part.rounds is None or part.rounds >= ROUNDS_MIN


def _cells(part: Part, figures: list[Figure]) -> list[list[str]]:
    """The headings, and a row for each figure."""
    columns = list(dict.fromkeys(name for figure in figures for name in figure.columns))
    rows = [["", "median", "spread", *columns]]
    for figure in figures:
        spread = f"{number(figure.p10)} to {number(figure.p90)}" if figure.median is not None and _has_spread(part) else "-"
        rows.append([figure.title, number(figure.median), spread, *(number(figure.columns.get(name)) for name in columns)])
    return rows


def _scale(figure: Figure) -> str:
    return f"{figure.unit}, {'more' if figure.more_is_better else 'less'} is better"


def _state(part: Part) -> str:
    if part.failure:
        return part.failure
    count = len(part.warnings) + sum(len(figure.notes) for figure in part.figures)
    return f"measured; warnings: {count}" if count else "measured"


# -- text ----------------------------------------------------------------------------------------
def _wrap(words: str, first: str = "") -> str:
    return textwrap.fill(words, WIDTH, initial_indent=first, subsequent_indent=" " * len(first))


def _text_table(part: Part, figures: list[Figure]) -> list[str]:
    rows = _cells(part, figures)
    widths = [max(map(len, column)) for column in zip(*rows)]
    lines = ["", f"{figures[0].heading} ({_scale(figures[0])})"]
    notes: list[list[str]] = [[], *(figure.notes for figure in figures)]
    for row, of_row in zip(rows, notes):
        lines.append("  " + "  ".join([row[0].ljust(widths[0]), *map(str.rjust, row[1:], widths[1:])]))
        lines += [_wrap(note, "    ! ") for note in of_row]
    return lines


def text(found: Record, parts: list[Part]) -> str:
    lines = [*(f"{name + ':':<9}{value}" for name, value in _about(found).items()), _wrap(READING)]
    for part in parts:
        lines += ["", f"== {part.title}", _wrap(" ".join([part.method, *part.facts]))]
        lines += [_wrap(warning, "! ") for warning in (part.failure, *part.warnings) if warning]
        for figures in grouped(part.figures):
            lines += _text_table(part, figures)
        lines += ["", *(_wrap(words, f"  {title}: ") for title, words in part.legend.items())] if part.legend else []
    return "\n".join(lines)


def as_json(found: Record, parts: list[Part]) -> str:
    return json.dumps({**found, "reading": READING, "parts": [dataclasses.asdict(part) for part in parts]}, indent=1)


# -- HTML ----------------------------------------------------------------------------------------
def _bar(part: Part, figure: Figure, most: float) -> str:
    def x(value: float | None) -> str:
        return f"{100 * max(value or 0, 0) / most:.1f}%"
    line = f'<line x1="{x(figure.p10)}" x2="{x(figure.p90)}" y1="8" y2="8"/>' if _has_spread(part) else ""
    return f'<svg width="100%" height="16" aria-hidden="true"><rect width="{x(figure.median)}" height="16"/>{line}</svg>'


def _html_table(part: Part, figures: list[Figure]) -> str:
    most = max(max(figure.p90 or 0, figure.median or 0) for figure in figures) or 1
    heads, *rows = _cells(part, figures)
    lines = [f"<h3>{escape(figures[0].heading)} <span>({escape(_scale(figures[0]))})</span></h3>",
             '<div class="scroll"><table><thead><tr><td></td><td></td>',
             *(f'<th scope="col">{escape(head)}</th>' for head in heads[1:]), "</tr></thead>"]
    for figure, row in zip(figures, rows):
        lines += [f'<tbody{" class=ours" if figure.name.startswith("fairlead") else ""}><tr><th scope="row">{escape(row[0])}</th>',
                  f'<td class="bar">{_bar(part, figure, most)}</td>', *(f"<td>{cell}</td>" for cell in row[1:]), "</tr>",
                  *(f'<tr><td class="note" colspan="{len(row) + 1}">{escape(note)}</td></tr>' for note in figure.notes), "</tbody>"]
    return "\n".join([*lines, "</table></div>"])


def _definitions(terms: dict[str, str]) -> str:
    return "<dl>" + "".join(f"<dt>{escape(term)}</dt><dd>{escape(words)}</dd>\n" for term, words in terms.items()) + "</dl>"


def _section(part: Part) -> str:
    lines = [f'<h2 id="{part.name}">{escape(part.title)}</h2>', f"<p>{escape(' '.join([part.method, *part.facts]))}</p>"]
    lines += [f'<p class="failure">{escape(part.failure)}</p>'] if part.failure else []
    lines += [f'<p class="warning">{escape(warning)}</p>' for warning in part.warnings]
    lines += [_html_table(part, figures) for figures in grouped(part.figures)]
    lines += ["<h3>About the rows</h3>", _definitions(part.legend)] if part.legend else []
    if part.output:
        lines.append(f"<details{' open' if part.failure else ''}><summary>The benchmark's own output</summary>"
                     f"<pre>{escape(part.output)}</pre></details>")
    return "\n".join(lines)


def page(found: Record, parts: list[Part]) -> str:
    """One file, without scripts or links to others."""
    contents = "".join(f'<li><a href="#{part.name}">{escape(part.title)}</a>: {escape(_state(part))}</li>\n' for part in parts)
    return ('<!doctype html>\n<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">\n'
            f"<title>Fairlead benchmarks</title>\n<style>{STYLE}</style>\n<h1>Fairlead benchmarks</h1>\n"
            f"{_definitions(_about(found))}\n<p>{escape(READING)} A bar shows the median, and its line the spread.</p>\n"
            + (f"<ul>{contents}</ul>\n" if len(parts) > 1 else "") + "\n".join(map(_section, parts)) + "\n</html>\n")
