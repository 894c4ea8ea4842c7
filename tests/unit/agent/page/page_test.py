#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What readers of the live page are told, on a manager and on a worker (page.c, state.c): page_test.py FAIRLEADD"""
import http.client
import json
import pathlib
import secrets
import sys
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import FOLDER, PATIENCE_S, BoxTest, Node, eventually, main  # noqa: E402

PORT, READERS_MAX, TASKS_MAX = 9324, 32, 4096
TOKEN = secrets.token_hex(16)


class Reader:
    """Knows what a browser would."""

    def __init__(self, node, path="/events", **headers):
        self.connection = http.client.HTTPConnection(node.address, PORT, timeout=PATIENCE_S)
        self.connection.request("GET", path, headers={"Authorization": f"Bearer {TOKEN}", **headers})
        self.answer = self.connection.getresponse()
        self.known, self.is_whole, self.beats = {}, False, 0

    def hear(self):
        event, data, end = (self.answer.readline().decode() for _ in range(3))
        assert end == "\n", end
        self.beats += event == "event: beat\n"
        if event == "event: state\n":
            told = json.loads(data.removeprefix("data:"))
            known = {**({} if told["new"] else self.known), **dict(told["changes"])}
            self.known, self.is_whole = {key: value for key, value in known.items() if value is not None}, told["whole"]

    def until(self, condition=lambda: True):
        end = time.monotonic() + PATIENCE_S
        while not (self.is_whole and condition()):
            assert time.monotonic() < end, str(self.known)[:2000]
            self.hear()
        return self

    def all(self, kind, member):
        return sorted(value[member] for key, value in self.known.items() if key.startswith(f"{kind}/"))

    def close(self):
        self.answer.close()
        self.connection.close()


class PageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        (FOLDER / "token").write_text(TOKEN)
        flags = "--page-addr", f"0.0.0.0:{PORT}", "--page-token-file", FOLDER / "token"
        cls.one, cls.two = (Node(BoxTest.program, name, *flags) for name in ("one", "two"))
        cls.two.load()
        cls.one.init()
        cls.two.join(cls.one)
        eventually(lambda: [node["Status"]["State"] for node in cls.one.get("/nodes")] == ["ready"] * 2, "both are there")

    @classmethod
    def tearDownClass(cls):
        for node in (cls.two, cls.one):
            reader = Reader(node).until()  # does not keep it from ending
            assert node.stop() == 0, node.said()
            reader.close()

    def tearDown(self):
        for service in self.one.get("/services"):
            self.one.ask("DELETE", f"/services/{service['ID']}")
        eventually(lambda: not self.one.get("/tasks"), "their tasks are gone")

    def reader(self, node, *path, **headers):
        reader = Reader(node, *path, **headers)
        self.addCleanup(reader.close)
        return reader

    def test_a_first_word_is_whole(self):
        for _ in range(2):  # the page has rested in between
            reader = self.reader(self.one).until()
            self.assertEqual(reader.all("node", "name"), ["one", "two"])
            cluster = reader.known["cluster"]
            self.assertEqual([cluster[member] for member in ("state", "name", "managers")], ["active/manager", "one", ["10.9.0.1:2377"]])
            self.assertEqual(self.reader(self.one).until().known.keys(), reader.known.keys())
            reader.until(lambda reader=reader: reader.beats == 2)
            self.doCleanups()

    def test_a_service_comes_and_goes(self):
        readers = manager, worker = [self.reader(node).until() for node in (self.one, self.two)]
        self.one.serve("web", 2, "two", "sleep", "1000")
        for reader in readers:
            reader.until(lambda reader=reader: reader.all("task", "state") == ["running"] * 2)
            self.assertEqual(reader.all("task", "slot"), [1, 2])
        self.assertEqual((manager.all("service", "name"), worker.all("service", "name")), (["web"], []))
        self.assertAlmostEqual(manager.all("task", "since")[0] / 1000, time.time(), delta=3600)
        self.one.ask("DELETE", "/services/web")
        for reader in readers:
            reader.until(lambda reader=reader: not reader.all("task", "state") + reader.all("service", "name"))

    def test_more_tasks_than_a_browser_draws(self):
        for number in range(4):
            self.one.serve(f"many{number}", TASKS_MAX // 4, "nowhere")
        reader = self.reader(self.one)
        reader.until(lambda: len(reader.all("task", "slot")) == TASKS_MAX)
        self.assertNotIn("more", reader.known)
        self.one.serve("more", 3, "nowhere")
        reader.until(lambda: reader.known.get("more") == 3 and len(reader.all("task", "slot")) == TASKS_MAX)

    def test_more_readers_than_there_is_room_for(self):
        def comes():
            reader = self.reader(self.two)
            if reader.answer.status != 200:
                reader.close()
            return reader.answer.status
        first = self.reader(self.two)
        for _ in range(READERS_MAX - 1):
            eventually(lambda: comes() == 200, "those of other tests have gone")
        self.assertEqual(comes(), 503)
        first.close()
        eventually(lambda: comes() == 200, "its place is free")

    def test_strangers_get_nothing(self):
        for path, kind in ("/", "html"), ("/page.css", "css"), ("/page.js", "javascript"), ("/events", "event-stream"):
            with self.subTest(path):
                self.assertEqual(self.reader(self.one, path).answer.headers.get_content_type(), f"text/{kind}")
                self.assertEqual(self.reader(self.one, path, Authorization="Bearer odd").answer.status, 401)
                self.assertEqual(self.reader(self.one, path, Origin="http://other.example").answer.status, 403)


if __name__ == "__main__":
    main()
