# SPDX-License-Identifier: BSD-2-Clause
"""
The live page: its stream as it comes, who may read it, and the page itself in Chromium while a cluster changes.

    host1: manager, its page at 127.0.0.1:9324     host2, host3: workers, with theirs
"""
import collections
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from e2e.remote_api_test import authority  # noqa: E402
from e2e.swarm_support import Swarm  # noqa: E402
from lab import Lab, wait_for  # noqa: E402
from lab.browser import Browser  # noqa: E402
from lab.tools import BUILD  # noqa: E402

ADDRESS = "127.0.0.1:9324"
READERS_MAX = 32  # agent/page/page.h
TOKEN = "0123456789abcdef0123456789abcdef"
SCREENSHOTS = os.environ.get("FL_SCREENSHOTS")  # a folder for them, to look at
STUBBORN = "trap '' TERM; while :; do sleep 0.2; done"


class Stream:
    """What a reader of /events on a host knows: topics["state"]["task/..."]. Its browser may stop for a while."""

    def __init__(self, host, *words, address=ADDRESS):
        self.topics = collections.defaultdict(dict)
        self.names, self.bytes = [], 0
        self.process = host.popen(["curl", "-sSN", *words, f"http://{address}/events"], stdout=subprocess.PIPE)
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self):
        name = ""
        for line in self.process.stdout:
            self.bytes += len(line)
            field, _, text = line.decode().rstrip("\n").partition(": ")
            if field == "event":
                name = text
                self.names.append(name)
            elif field == "data" and text:
                self._take(name, json.loads(text))

    def _take(self, name, said):
        known = {} if said["new"] else dict(self.topics[name])
        known.update(said["changes"])
        self.topics[name] = {key: value for key, value in known.items() if value is not None}

    def all(self, kind):
        return [value for key, value in self.topics["state"].items() if key.startswith(kind + "/")]

    def running(self):
        return [task for task in self.all("task") if (task["state"], task["desired"]) == ("running", "running")]

    def close(self):
        self.process.kill()
        self.process.wait()
        self.thread.join(10)
        self.process.stdout.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class PageTest(Swarm):
    @classmethod
    def prepare(cls):
        for host in cls.lab.hosts:
            host.engine.arguments = ("--page-addr", ADDRESS)

    def test_the_stream_follows_the_cluster(self):
        with Stream(self.manager) as stream:
            wait_for(lambda: len(stream.all("node")) == 3, 5, "the nodes are told")
            self.assertEqual(stream.topics["state"]["cluster"]["state"], "active/manager")
            self.docker("service", "create", "-d", "--name=web", "--replicas=3", "-p8000:80", "nginx")
            wait_for(lambda: len(stream.running()) == 3, 20, "three tasks run")
            service, = stream.all("service")
            self.assertEqual((service["name"], service["replicas"], service["ports"][0]["published"]), ("web", 3, 8000))
            self.docker("service", "update", "-d", "--image=nginx:1.22.0", "--update-delay=1s", "web")
            wait_for(lambda: {task["current"] for task in stream.running()} == {True, False}, 10, "some are new")
            wait_for(lambda: stream.all("service")[0]["update"]["state"] == "completed", 40, "all are new")
            self.assertEqual({task["image"] for task in stream.running()}, {"nginx:1.22.0"})
            self.docker("service", "rm", "web")
            wait_for(lambda: not stream.all("service") and not stream.all("task"), 20, "nothing is left")

    def test_traffic(self):
        self.docker("service", "create", "-d", "--name=web", "--replicas=3", "-p8000:80", "nginx")
        tasks = self.running("web", 3)
        with Stream(self.manager) as stream:
            wait_for(lambda: "traffic" in stream.names, 5, "the stream has begun")

            rates = {}  # of different seconds: a busy machine asks little in one

            def flows():
                for _ in range(10):
                    self.answers(8000)
                    rates.update(stream.topics["traffic"])
                return len(rates) == 5
            wait_for(flows, 30, "three tasks and two links have traffic")
        addresses = {task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]: task["NodeID"] for task in tasks}
        own = self.manager.engine.get("/info")["Swarm"]["NodeID"]
        self.assertEqual(set(rates), {*addresses, *(f"link/{host.ip}" for host in self.lab.hosts[1:])})
        for address, node in addresses.items():
            self.assertGreater(rates[address]["in"], 0)
            self.assertEqual(rates[address]["out"] > 0, node == own, rates)

    def test_a_worker_shows_its_own_tasks(self):
        self.docker("service", "create", "-d", "--name=web", "--mode=global", "nginx")
        self.running("web", 3)
        with Stream(self.lab.hosts[1]) as stream:
            wait_for(lambda: len(stream.running()) == 1, 5, "one task is told")
            cluster = stream.topics["state"]["cluster"]
            self.assertEqual((cluster["state"], cluster["managers"]), ("active/worker", [f"{self.manager.ip}:2377"]))
            self.assertEqual(stream.running()[0]["node"], cluster["node"])
            self.docker("service", "rm", "web")
            wait_for(lambda: not stream.all("task"), 20, "it is gone")

    def test_a_slow_reader_gets_the_newest_state(self):
        with Stream(self.manager) as slow, Stream(self.manager) as quick:
            wait_for(lambda: len(slow.all("node")) == 3 and len(quick.all("node")) == 3, 5, "both know the nodes")
            slow.process.send_signal(signal.SIGSTOP)
            self.docker("service", "create", "-d", "--name=web", "nginx")
            wait_for(lambda: len(quick.running()) == 1, 20, "the quick one hears of a task")
            self.docker("service", "scale", "-d", "web=3")
            wait_for(lambda: len(quick.running()) == 3, 20, "and of two more")
            slow.process.send_signal(signal.SIGCONT)
            wait_for(lambda: slow.topics["state"] == quick.topics["state"], 10, "both know the same")

    def ask(self, path="/", *words):
        """(status, headers, body)."""
        said = self.manager.output(["curl", "-si", *words, f"http://{ADDRESS}{path}"], text=True)
        head, _, body = said.replace("\r\n", "\n").partition("\n\n")
        return int(head.split()[1]), head, body

    def test_other_sites_learn_nothing(self):
        status, head, body = self.ask()
        self.assertEqual((status, "<title>Fairlead</title>" in body), (200, True))
        self.assertIn("default-src 'none'; script-src 'self'", head)
        self.assertNotIn("Access-Control", head)
        for words in (("-HHost: evil.example:9324",), ("-HOrigin: http://evil.example",)):
            for path in ("/", "/page.js", "/events"):
                with self.subTest(words=words, path=path):
                    status, _, body = self.ask(path, *words)
                    self.assertEqual((status, "answers to no other site" in body), (403, True))
        for path in ("/_ping", "/version", "/containers/json", "/info"):  # it is no Engine API
            self.assertEqual(self.ask(path)[0], 404)

    def test_so_many_readers_and_no_more(self):
        readers = [self.manager.popen(["curl", "-sN", f"http://{ADDRESS}/events"], stdout=subprocess.PIPE)
                   for _ in range(READERS_MAX)]
        try:
            for reader in readers:
                self.assertEqual(reader.stdout.readline(), b"event: state\n")
            status, _, body = self.ask("/events")
            self.assertEqual((status, f"{READERS_MAX} others look" in body), (503, True))
            readers[0].kill()
            wait_for(self.has_room, 10, "there is room again")
        finally:
            for reader in readers:
                reader.kill()
                reader.communicate()

    def has_room(self):
        with Stream(self.manager) as stream:
            stream.thread.join(1)
            return "state" in stream.names


class BrowserTest(Swarm):
    """In Chromium, on the manager."""

    @classmethod
    def prepare(cls):
        for host in cls.lab.hosts:
            host.engine.arguments = ("--page-addr", ADDRESS)

    def setUp(self):
        profile = self.lab.dir / self.id()
        profile.mkdir()
        self.browser = self.enterContext(Browser(self.manager.popen, profile))
        self.browser.look(1280)
        self.browser.open(f"http://{ADDRESS}/")

    def shows(self, words, selector="body", timeout=20):
        wait_for(lambda: words in self.browser.text(selector), timeout, f"{selector} shows {words!r}")

    def count(self, selector):
        return self.browser.evaluate(f"document.querySelectorAll({json.dumps(selector)}).length")

    def cards(self, stage, count, timeout=20):
        wait_for(lambda: self.count(f".task[data-stage={stage}]") == count, timeout, f"{count} tasks are {stage}")

    def photograph(self, name):
        """In all sizes, light and dark: nothing is wider than its window."""
        for width, height in ((360, 740), (1280, 800), (3840, 2160)):
            for dark in (False, True):
                self.browser.look(width, height, dark)
                wide = self.browser.evaluate("document.documentElement.scrollWidth")
                self.assertLessEqual(wide, width, f"{name} at {width}")
                if SCREENSHOTS:
                    self.browser.screenshot(pathlib.Path(SCREENSHOTS) / f"{name}-{width}-{'dark' if dark else 'light'}.png")
        self.browser.look(1280)

    def check_names(self):
        tree = self.browser.accessible()
        self.assertEqual([role for role, name, focusable in tree if focusable and not name], [])
        self.assertTrue({"main", "heading", "button", "list"} <= {role for role, _, _ in tree}, tree)

    def test_a_cluster_changes(self):
        self.shows("No service yet", "#notice")
        self.docker("service", "create", "-d", "--name=web", "--replicas=3", "-p8000:80", "nginx")
        self.cards("running", 3)
        self.shows("3/3", "#services")
        self.docker("service", "scale", "-d", "web=5")
        self.cards("running", 5)
        for _ in range(40):
            self.answers(8000)
        wait_for(lambda: "/s" in self.browser.text(".link") or "/s" in self.browser.text("main"), 5, "traffic")
        self.check_names()
        self.photograph("running")

        self.docker("service", "update", "-d", "--image=nginx:1.22.0", "--update-delay=1s", "web")
        self.shows("updating: ", "#services")
        wait_for(lambda: self.count(".task[data-old]") in (1, 2, 3, 4), 20, "some tasks are old")
        self.photograph("updating")
        wait_for(lambda: not self.count(".task[data-old]"), 40, "all tasks are new")

        self.docker("service", "create", "-d", "--name=slow", "--stop-grace-period=8s", "nginx", "sh", "-c", STUBBORN)
        self.cards("running", 6)
        self.docker("service", "scale", "-d", "slow=0")
        self.cards("draining", 1, 6)
        self.cards("draining", 0)

        lost = self.lab.hosts[2]
        self.lab.power_off(lost)
        self.shows("down", f"#nodes > li:nth-child({lost.number})")
        self.cards("running", 5)
        self.photograph("down")
        self.assertEqual(self.browser.errors, [])
        self.shows("5 tasks running", "#summary")
        self.lab.power_on(lost)
        lost.engine.start()
        wait_for(lambda: self.count("#nodes > [data-state=ready]") == 3, 20, "it is back")

    def test_keyboard(self):
        for name in ("one", "two"):
            self.docker("service", "create", "-d", f"--name={name}", "nginx")
        self.cards("running", 2)
        self.browser.press("Tab", 9)
        self.assertIn("one", self.browser.evaluate("document.activeElement.innerText"))
        self.assertNotEqual(self.browser.evaluate("getComputedStyle(document.activeElement).outlineStyle"), "none")
        self.browser.press("Enter", 13)
        wait_for(lambda: self.count(".task[data-dim]") == 1, 5, "the other service is dimmed")
        self.assertEqual(self.browser.evaluate("document.activeElement.getAttribute('aria-pressed')"), "true")
        self.browser.press("Escape", 27)
        wait_for(lambda: self.count(".task[data-dim]") == 0, 5, "nothing is dimmed")

    def test_a_lost_connection(self):
        self.shows("Live", "#connection")
        self.assertEqual(self.browser.errors, [])
        self.manager.engine.kill()
        self.shows("No word from this node since", "#notice")
        self.shows("systemctl status fairleadd", "#notice")
        self.shows("Not connected", "#connection")
        self.manager.engine.start()
        self.shows("Live", "#connection")
        self.shows("No service yet", "#notice")


class ElsewhereTest(unittest.TestCase):
    """On an address that others reach."""

    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=1))
        cls.host = cls.lab.host(1)
        cls.address = f"{cls.host.ip}:9324"
        cls.pki = authority(cls.lab.dir / "pki")
        cls.token = cls.lab.dir / "token"
        cls.token.write_text(f"{TOKEN}\n")
        cls.tls = ("--tlscert", cls.pki / "server.pem", "--tlskey", cls.pki / "server.key")

    def start(self, *words):
        self.host.engine.start("--page-addr", self.address, *words)
        self.addCleanup(self.host.engine.stop)

    def status(self, scheme, *words):
        """"000": there was no answer."""
        return self.lab.client.run(["curl", "-s", "-o/dev/null", "-w%{http_code}", "--cacert", self.pki / "ca.pem",
                                    "--connect-to", f"127.0.0.1:9324:{self.address}", *words,
                                    f"{scheme}://127.0.0.1:9324/"], check=False).stdout

    def test_a_token(self):
        self.start("--page-token-file", self.token)
        self.assertEqual(self.status("http"), "401")
        self.assertEqual(self.status("http", "-u", f"me:{TOKEN}"), "200")
        self.assertEqual(self.status("http", "-u", "me:another"), "401")
        self.assertEqual(self.status("http", "-H", f"Authorization: Bearer {TOKEN}"), "200")
        self.assertIn("travel unencrypted", self.host.engine.log())

    def test_a_token_and_tls(self):
        self.start("--page-token-file", self.token, *self.tls)
        self.assertEqual(self.status("https"), "401")
        self.assertEqual(self.status("https", "-u", f"me:{TOKEN}"), "200")
        self.assertNotEqual(self.status("http", "-u", f"me:{TOKEN}"), "200")

    def test_certificates(self):
        self.start("--tlsverify", "--tlscacert", self.pki / "ca.pem", *self.tls)
        self.assertEqual(self.status("https"), "000")
        self.assertEqual(self.status("https", "--cert", self.pki / "client.pem", "--key", self.pki / "client.key"), "200")

    def test_a_node_changes_and_ends_under_a_reader(self):
        self.start("--page-token-file", self.token)
        with Stream(self.host, "-u", f"me:{TOKEN}", address=self.address) as stream:
            def is_now(state, nodes):
                wait_for(lambda: (stream.topics["state"].get("cluster", {}).get("state"), len(stream.all("node"))) ==
                         (state, nodes), 20, f"it is {state}")
            is_now("inactive", 0)
            self.host.docker("swarm", "init")
            is_now("active/manager", 1)
            # The daemon's end waits for the verifier, which can take longer than that end may.
            wait_for(lambda: stream.topics["state"]["cluster"]["traffic"], 120, "the data plane is loaded")
            self.host.docker("swarm", "leave", "--force")
            is_now("inactive", 0)
            self.assertEqual(self.host.engine.stop(), 0)
            stream.thread.join(5)
            self.assertFalse(stream.thread.is_alive())
        self.assertNotIn("has not come to its end", self.host.engine.log())

    def test_without_either_the_daemon_does_not_start(self):
        def say(*words):
            done = self.host.run([BUILD / "agent/daemon/fairleadd", "--validate", *words], check=False)
            return done.returncode, done.stderr
        code, said = say("--page-addr", "0.0.0.0:9324")
        self.assertEqual(code, 2)
        self.assertIn("--page-token-file FILE", said)
        self.assertIn("--page-addr 127.0.0.1:9324", said)
        self.assertIn("127.0.0.1:9324 is one", say("--page-addr", "9324")[1])
        self.assertEqual(say("--page-addr", "127.0.0.1:9324")[0], 0)


if __name__ == "__main__":
    unittest.main()
