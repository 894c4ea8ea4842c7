#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The reference pages of docs/ against the product, in both directions: options and commands against --help, counters against
lbtables/lb_reason.h, metrics against the sources that export them, and alerts against the rules.
"""
import os
import pathlib
import re
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab.commands import balancer_commands  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
DAEMON = BUILD / "agent/daemon/fairleadd"
CLI = BUILD / "agent/cli/fairlead"
FORWARDER = BUILD / "dataplane/dpdk/fairlead-dpdk"
ALERTS = ROOT / "agent/daemon/metrics/monitoring/prometheus/rules/alerts.yml"

OPTION = re.compile(r"(?<![\w-])(--[a-z][a-z0-9-]*|-[a-zA-Z])(?![\w-])")
DECLARED = re.compile(r"^ {2,6}((?:-\w, )?--[\w-]+(?:, --[\w-]+)*)", re.MULTILINE)
COMMAND = re.compile(r"^  ([a-z][a-z-]*) ", re.MULTILINE)


def usage(program, *words):
    return subprocess.run([program, *words, "--help"], text=True, check=True, stdout=subprocess.PIPE, timeout=30).stdout


def declared(text):
    """The options that begin a line of a usage text. Descriptions may mention others."""
    return set(OPTION.findall(" ".join(DECLARED.findall(text))))


def page(name):
    return (ROOT / "docs" / name).read_text(encoding="utf-8")


def section(text, title):
    """From a heading to the next one of the same level or above."""
    heading = re.search(rf"^(#+) {re.escape(title)}\n", text, re.MULTILINE)
    return re.split(rf"^#{{2,{len(heading[1])}}} ", text[heading.end():], flags=re.MULTILINE)[0]


def rows(text):
    """The cells of each table row, without the tables' heads."""
    bodies = re.findall(r"^\|[-|]+\n((?:\|.*\n)+)", text, re.MULTILINE)
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for body in bodies for line in body.splitlines()]


def documented(text):
    """The options in the first column of the tables."""
    return {option for row in rows(text) for option in OPTION.findall(row[0])}


def quoted(text):
    return re.findall(r"`([^`]+)`", text)


def names(text):
    """Those in the first column of the tables, sorted."""
    return sorted(name for row in rows(text) for name in quoted(row[0]))


def docker_commands():
    """{command: options} of the CLI. A short form such as "ps" is a command of its own. The page has --json once for all."""
    found = {}
    for word in COMMAND.findall(usage(CLI).partition("as in docker:")[2]):
        for command in [f"{word} {below}" for below in COMMAND.findall(usage(CLI, word))] or [word]:
            found[command] = declared(usage(CLI, *command.split())) - {"--json"}
    return found


class OptionsTest(unittest.TestCase):
    maxDiff = None

    def test_daemon(self):
        self.assertEqual(documented(section(page("fairleadd.md"), "Options")), declared(usage(DAEMON)))

    def test_static_mode(self):
        self.assertEqual(documented(section(page("fairleadd.md"), "Static mode")), declared(usage(DAEMON, "--static=none")))

    @unittest.skipUnless(FORWARDER.exists(), "built without DPDK")
    def test_forwarder(self):
        self.assertEqual(documented(section(page("fairleadd.md"), "The DPDK forwarder")), declared(usage(FORWARDER)))

    def test_balancer_commands(self):
        common = documented(section(page("fairlead.md"), "Common options"))
        listed = {re.match(r"`([a-z]+(?: [a-z]+)?)", row[0])[1]: set(OPTION.findall(row[3]))
                  for row in rows(section(page("fairlead.md"), "The balancer's commands"))}
        real = {name: declared(usage(CLI, *name.split())) for name in balancer_commands(CLI)}
        self.assertEqual(listed, {name: options - common for name, options in real.items()})
        self.assertLess(common, set().union(*real.values()))

    def test_docker_commands(self):
        text, real = section(page("fairlead.md"), "Docker commands"), docker_commands()
        service, short = rows(section(text, "Service options")), rows(section(text, "Short forms"))
        listed = {re.match(r"`([a-z-]+(?: [a-z-]+)?)", row[0])[1]: set(OPTION.findall(row[2]))
                  for row in rows(text) if row not in service + short}
        for column, command in ((2, "service create"), (3, "service update")):
            listed[command] = {option for row in service for option in OPTION.findall(f"{row[1]} {row[column]}")}
        for forms, meaning in short:
            group, words = quoted(meaning), quoted(forms)
            full = group if " " in group[0] else [f"{group[0]} {word}" for word in words]
            listed.update({word: listed[command] for word, command in zip(words, full)})
        self.assertEqual(set(listed), set(real))
        for command, options in real.items():
            with self.subTest(command=command):
                self.assertEqual(listed[command], options)


class NamesTest(unittest.TestCase):
    maxDiff = None

    def test_each_counter_has_a_full_row(self):
        real = re.findall(r'X\(\w+, "(\w+)"', (ROOT / "lbtables/lb_reason.h").read_text(encoding="utf-8"))
        self.assertIn("entry_local", real)
        self.assertEqual(names(page("counters.md")), sorted(real))
        self.assertEqual([row for row in rows(page("counters.md")) if not all(row)], [])

    def test_metrics(self):
        sources = [*(ROOT / "agent/metrics").glob("*.c"), *(ROOT / "agent/daemon/metrics").glob("*.c")]
        real = {name for path in sources for name in re.findall(r'"(fairlead_\w+)"', path.read_text(encoding="utf-8"))}
        self.assertEqual({name for row in rows(section(page("metrics.md"), "Metrics")) for name in quoted(row[0])}, real)

    def test_alerts(self):
        real = re.findall(r"- alert: (\w+)", ALERTS.read_text(encoding="utf-8"))
        self.assertEqual(names(section(page("metrics.md"), "Alerts")), sorted(real))


if __name__ == "__main__":
    sys.exit(unittest.main())
