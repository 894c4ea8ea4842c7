#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What becomes of the benchmarks' JSON: one list of figures, a page, and two of them compared."""
import contextlib
import html.parser
import io
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

PERF = pathlib.Path(__file__).resolve().parents[3] / "perf"
sys.path.insert(0, str(PERF))
import all as report  # noqa: E402
import balancers  # noqa: E402
import figures  # noqa: E402
import needs  # noqa: E402
import pages  # noqa: E402

ABOUT = {"version": "9.9 (commit abc123)", "date": "2030-01-01", "kernel": "6.1.0-test", "processor": "Test CPU", "cores": 4}


def spread(median, width=1):
    return {"median": median, "p10": median - width, "p90": median + width}


def write(folder, entry=30, dns=1, rate=50000):
    folder.mkdir()
    (folder / "packet.json").write_text(json.dumps({"cases": [{"name": "entry", "net_ns": spread(entry)}]}))
    (folder / "dns.json").write_text(json.dumps({"tables": [{"unit": "us of CPU", "kinds": {"hot": [
        {"name": "fairlead", **spread(dns, 0.1)}, {"name": "<dnsmasq>", **spread(30)}]}}]}))
    (folder / "balancers.json").write_text(json.dumps([
        {"target": "nginx", "mode": "connections", "per_second": 900, "per_second_p10": 800, "per_second_p90": 950}]))
    (folder / "paths.json").write_text(json.dumps({"tables": [{"links": "wire", "summary": {
        "fairlead": {"keepalive": spread(rate, 1000)}}}]}))
    return folder


def one_round(rate, failed=0, p99=2.5):
    """A row of `fairlead-bench load`."""
    return dict.fromkeys(balancers.COUNTS, 0) | {
        "per_second": rate, "answered": rate, "failed": failed, "notes": [f"{failed} timed out"] if failed else [],
        "latency_ms": {"p50": 1.25, "p99": p99, "worst": 9}, "backends": {"web1": 1, "web2": 1}, "statuses": {}, "cpu_us": 30.5,
        "client_busy": 0.95 if failed else 0.3, "client_waited": 0, "foreign_percent": 0, "seconds": 1, "connections": 50, "threads": 1}


class Page(html.parser.HTMLParser):
    """Fails where a tag is not closed in its turn."""

    def __init__(self, text):
        super().__init__()
        self.open, self.text = [], ""
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        if tag != "meta":
            self.open.append(tag)

    def handle_endtag(self, tag):
        if self.open.pop() != tag:
            raise AssertionError(f"</{tag}> ends something else")

    def handle_data(self, data):
        self.text += data


class FiguresTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def compare(self, *options, **after):
        for name in ("before", "after"):
            subprocess.run(["rm", "-rf", self.folder / name], check=True)
        write(self.folder / "before")
        write(self.folder / "after", **after)
        return subprocess.run([PERF / "compare.py", self.folder / "before", self.folder / "after", *options],
                              capture_output=True, text=True)

    def test_read(self):
        found = {(figure.suite, figure.name): figure for figure in figures.read(write(self.folder / "one"))}
        self.assertEqual(found["packet", "entry"].median, 30)
        self.assertEqual((found["paths", "fairlead"].median, found["paths", "fairlead"].unit), (50, "thousand requests/s"))
        self.assertTrue(found["paths", "fairlead"].more_is_better)
        self.assertFalse(found["dns", "fairlead"].more_is_better)
        self.assertEqual((found["balancers", "nginx"].p10, found["balancers", "nginx"].p90), (800, 950))

    def forms(self, parts):
        """The words of the text and of the page."""
        page = Page(pages.page(ABOUT, parts))
        self.assertEqual(page.open, [])
        return [" ".join(form.split()) for form in (pages.text(ABOUT, parts), page.text)]

    def test_each_form_keeps_the_caveats(self):
        row = {"mode": "requests", "description": "a model"}
        rows = [row | {"target": "fairlead", "title": "First"} | balancers.merge([one_round(1000), one_round(2000), one_round(3000)]),
                row | {"target": "b", "title": "<Second>"} | balancers.merge([one_round(500), one_round(1000, 7, None), one_round(1500)]),
                row | {"target": "c", "title": "Third", "left_out": "needs haproxy"}]
        paths = {"tables": [{"links": "wire", "summary": {}, "titles": {"x": "Void one", "y": "Broken one"}, "left_out": {"y": "uneven"},
                             "rounds": {"x": {"new": [{"failed": 3}]}}}]}
        parts = [figures.part_of("balancers", rows, {"busy_before_percent": 100, "foreign_percent": 60}),
                 figures.part_of("paths", paths, {}), report.left_out("dns", "needs ip")]
        caveats = ("9.9 (commit abc123)", "6.1.0-test", "Test CPU", "100 % busy", "not reliable", "Interleaved rounds: 3", "a model",
                   "round 2: 7 timed out", "bound by the client", "too few samples for p99", "left out; it needs haproxy",
                   "Left out; it needs ip", "1 of 1 rounds had failures", "Broken one was left out", "fewer than 3 rounds")
        for form in self.forms(parts):
            for words in (*caveats, "First 2,000 1,200 to 2,800 1.00 1.25 2.50 30.5 0", "<Second> 1,000 600 to 1,400 0.50 1.25 - 30.5 7",
                          "requests a second, more is better"):
                self.assertIn(words, form)
        for words in caveats:
            self.assertIn(words, pages.as_json(ABOUT, parts))

    def test_a_benchmark_that_fails(self):
        with contextlib.redirect_stdout(io.StringIO()):
            part = report.run("dns", [sys.executable, "-c", "raise SystemExit('no namespaces')"], self.folder)
        for form in self.forms([part]):
            self.assertIn("Failed with exit status 1. Its last line: no namespaces", form)

    def test_missing_programs_are_named_with_their_packages(self):
        with unittest.mock.patch("shutil.which", lambda name: name == "wrk"):
            self.assertEqual(needs.lack(["nft", "wrk", "knotd"]), "needs nft, knotd: apt-get install nftables knot")
        self.assertLessEqual({name for names in needs.COMMANDS.values() for name in names}, needs.PACKAGES.keys())

    def test_compare(self):
        for after, said, status in (({}, "0 worse, 0 better", 0), ({"entry": 40}, "1 worse, 0 better", 1),
                                    ({"entry": 20}, "0 worse, 1 better", 0), ({"rate": 40000}, "1 worse, 0 better", 1),
                                    ({"rate": 60000, "dns": 2}, "1 worse, 1 better", 1), ({"entry": 30.9}, "0 worse", 0)):
            with self.subTest(after):
                done = self.compare(**after)
                self.assertIn(said, done.stdout)
                self.assertEqual(done.returncode, status)
        self.assertIn("0 worse", self.compare("--least", "50", entry=40).stdout)

    def test_nothing_to_compare(self):
        done = subprocess.run([PERF / "compare.py", self.folder, self.folder], capture_output=True, text=True)
        self.assertIn("fairlead-bench all --out FOLDER", done.stderr)
        self.assertEqual(done.returncode, 1)


if __name__ == "__main__":
    unittest.main()
