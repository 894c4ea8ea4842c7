#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The reference pages of docs/ against the product, in both directions: options and commands against --help, counters against
lbtables/lb_reason.h, metrics against the sources that export them, and alerts against the rules. Also the
commands that the manual's examples type, and the pages that the product's messages name.
"""
import functools
import itertools
import os
import pathlib
import re
import shlex
import subprocess
import sys
import unittest

from links_test import anchors, files

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lab.commands import balancer_commands  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
BUILD = pathlib.Path(os.environ.get("FAIRLEAD_BUILD", ROOT / "build"))
DAEMON = BUILD / "agent/daemon/fairleadd"
CLI = BUILD / "agent/cli/fairlead"
BALANCER = BUILD / "agent/balancer/fairlead-balancer"
FORWARDER = BUILD / "dataplane/dpdk/fairlead-dpdk"
ALERTS = ROOT / "agent/daemon/metrics/monitoring/prometheus/rules/alerts.yml"

OPTION = re.compile(r"(?<![\w-])(--[a-z][a-z0-9-]*|-[a-zA-Z])(?![\w-])")
DECLARED = re.compile(r"^ {2,6}((?:-\w, )?--[\w-]+(?:, --[\w-]+)*)", re.MULTILINE)
COMMAND = re.compile(r"^  ([a-z][a-z-]*) ", re.MULTILINE)
SYNOPSIS = re.compile(r"^### (.+)\n\n`fairlead \1\b(.*)`$", re.MULTILINE)
TYPED = re.compile(r"^ *\$ (?:sudo |\w+=\S+ )*(fairlead(?:-balancer)? (?:.*\\\n)*.*)", re.MULTILINE)
WITHOUT_COMMAND = {"--static", "--version", "--help"}

PRODUCT = ("agent", "bpf", "control", "dataplane", "lbtables", "raft")
C_STRING = re.compile(r'"(?:[^"\\\n]|\\.)*"')
NAMED_PAGE = re.compile(r"(?<![\w-])([a-z][a-z0-9-]*\.md)\b(?:#([\w-]+))?")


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


@functools.cache
def docker_commands():
    """{command: options} of the CLI. A short form such as "ps" is a command of its own. The page has --json once for all."""
    found = {}
    for word in COMMAND.findall(usage(CLI).partition("as in docker:")[2]):
        for command in [f"{word} {below}" for below in COMMAND.findall(usage(CLI, word))] or [word]:
            found[command] = declared(usage(CLI, *command.split())) - {"--json"}
    return found


@functools.cache
def options_by_command(program):
    """Also by each command's alias. The command "" has the options that need none."""
    found = {"": declared(usage(program)) | {"--help"}}
    for name, command in balancer_commands(program).items():
        found[name] = found[command.alias or name] = declared(usage(program, *name.split()))
    if program == CLI:
        found |= {name: options | {"--json"} for name, options in docker_commands().items()}
    return found


def words_of(line):
    """Of the line's first command, so up to a pipe, a redirection or a comment."""
    lexer = shlex.shlex(line.replace("\\\n", " "), posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    return list(itertools.takewhile(lambda word: not word.startswith(tuple("|&;<>")), lexer))


def command_in(words, known):
    """Only options and their values may stand before it. None: the words have no known command."""
    for at, word in enumerate(words):
        for name in (" ".join(words[at:at + 2]), word):
            if name in known:
                return name
        follows_option = at > 0 and words[at - 1].startswith("-")
        if not word.startswith("-") and not follows_option:
            return None
    return "" if WITHOUT_COMMAND & set(words) else None


def unknown_in(line):
    """The parts of a typed line that its program lacks."""
    program, *words = words_of(line)
    known = options_by_command(CLI if program == "fairlead" else BALANCER)
    command = command_in(words, known)
    if command is None:
        return ["the command"]
    allowed = known[command] | {"--help"}
    if program == "fairlead":
        allowed |= known[""]
    options = [word.partition("=")[0] for word in words if re.match(r"--?[a-zA-Z]", word)]
    return [option for option in options if option not in allowed]


def pages_named_in(path):
    """(page, anchor) of a source's strings, or of all of a file that is installed as it is."""
    text = path.read_text(errors="replace")
    if path.suffix in (".c", ".h"):
        text = " ".join(C_STRING.findall(text))
    return NAMED_PAGE.findall(text)


def is_in_manual(name, anchor):
    if not (ROOT / "docs" / name).exists():
        return False
    return not anchor or anchor in anchors(page(name))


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
        synopses = SYNOPSIS.findall(page("fairlead.md"))
        listed = {name: set(OPTION.findall(synopsis)) for name, synopsis in synopses}
        real = {name: declared(usage(CLI, *name.split())) for name in balancer_commands(CLI)}
        self.assertEqual(names(section(page("fairlead.md"), "The balancer's commands")), sorted(real))
        self.assertEqual(listed, {name: options - common for name, options in real.items()})
        self.assertLess(common, set().union(*real.values()))

    def test_docker_commands(self):
        text, real = page("docker-commands.md"), docker_commands()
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


class TypedCommandsTest(unittest.TestCase):
    maxDiff = None

    def test_the_product_has_them(self):
        pages = [ROOT / "README.md", *files(ROOT / "docs", ".md"), *files(ROOT / "examples", ".md")]
        typed = [(path, line) for path in pages for line in TYPED.findall(path.read_text(encoding="utf-8"))]
        self.assertIn((ROOT / "docs/status.md", "fairlead status"), typed)
        faults = [f"{path.relative_to(ROOT)}: {line}: {part} is unknown" for path, line in typed for part in unknown_in(line)]
        self.assertEqual(faults, [])

    def test_mistakes_are_found(self):
        for line, unknown in (("fairlead -H 10.99.0.1 server drain web 10.99.0.11 --timeout=5m | jq -r .", []),
                              ("fairlead-balancer --static mesh.json --check  # --none", []),
                              ("fairlead backend web", ["the command"]),
                              ("fairlead --json backend", ["the command"]),
                              ("fairlead server list", ["the command"]),
                              ("fairlead-balancer history", ["the command"]),
                              ("fairlead node ls --wait", ["--wait"]),
                              ("fairlead-balancer status --check", ["--check"]),
                              ("fairlead watch \\\n  -x", ["-x"])):
            with self.subTest(line=line):
                typed, = TYPED.findall(f"$ {line}\noutput\n")
                self.assertEqual(unknown_in(typed), unknown)


class NamedPagesTest(unittest.TestCase):
    def test_the_manual_has_them(self):
        sources = [path for folder in PRODUCT for path in files(ROOT / folder) if path.suffix not in (".md", ".build", ".pyc")]
        named = {(path, name, anchor) for path in sources for name, anchor in pages_named_in(path)}
        self.assertIn((ALERTS, "counters.md", "counters-that-need-action"), named)
        self.assertIn((ROOT / "dataplane/rehearsal.c", "limits.md", ""), named)
        faults = [f"{path.relative_to(ROOT)}: {name}#{anchor}" for path, name, anchor in named if not is_in_manual(name, anchor)]
        self.assertEqual(faults, [])

    def test_mistakes_are_found(self):
        self.assertFalse(is_in_manual("none.md", ""))
        self.assertFalse(is_in_manual("counters.md", "none"))


if __name__ == "__main__":
    sys.exit(unittest.main())
