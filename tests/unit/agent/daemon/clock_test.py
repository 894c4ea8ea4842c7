#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What a daemon does as time goes by, and when its machine's clock is wrong: clock_test.py FAIRLEADD MOVED-CLOCK

The daemon has moved_clock.c before libc. A test moves its clocks and then asks it something, which wakes its loop.
"""
import pathlib
import struct
import subprocess
import sys
import threading
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import FOLDER, Api, BoxTest, Node, eventually, main  # noqa: E402

DAY_S = 24 * 3600
CLOCK = sys.argv.pop(2)


class MovedNode(Node):
    def __init__(self, name):
        self.clock = FOLDER / f"{name}.clock"
        self.date_off = self.passed = 0
        self.write()
        super().__init__(BoxTest.program, name)

    def write(self):
        self.clock.write_bytes(struct.pack("=qq", self.date_off, self.passed))

    def start(self, *flags, **options):
        self.environment |= {"LD_PRELOAD": CLOCK, "MOVED_CLOCK": str(self.clock)}
        super().start(*flags, **options)

    def set_date(self, off):
        """Of the machine: by so many seconds wrong."""
        with open(self.clock, "r+b") as file:
            file.write(struct.pack("=q", off))

    def later(self, seconds):
        """So much time has passed; what was due by then is done."""
        self.passed += seconds
        with open(self.clock, "r+b") as file:
            file.seek(8)
            file.write(struct.pack("=q", self.passed))
        self.get("/info")


class ClockTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.one, cls.two = cls.nodes = [MovedNode(name) for name in ("one", "two")]

    @classmethod
    def tearDownClass(cls):
        for node in cls.nodes:
            assert node.stop() == 0, node.said()

    def tearDown(self):
        for node in reversed(self.nodes):
            node.set_date(0)
            if node.swarm()["LocalNodeState"] != "inactive":
                node.post("/swarm/leave?force=1")

    def again(self, node, *flags):
        node.stop()
        node.start(*flags)

    def end_of(self, node):
        """Of its certificate, as openssl has it: sortable."""
        path = node.folder / "state/certificates"
        [found] = [one for one in path.iterdir() if b"BEGIN CERTIFICATE" in one.read_bytes() and "trust" not in one.name and "ca" not in one.name]
        return subprocess.run(["openssl", "x509", "-noout", "-enddate", "-dateopt", "iso_8601", "-in", found], capture_output=True, text=True,
                              check=True).stdout

    def test_no_swarm_begins_before_the_daemon_was_built(self):
        self.one.set_date(-40 * 365 * DAY_S)
        status, said = self.one.ask("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377"})
        self.assertEqual(status, 400)
        self.assertRegex(said["message"], r"^the machine's clock says 19\d\d-\d\d-\d\d, but fairleadd was built on 20\d\d-\d\d-\d\d: put the clock "
                         "right first, or the swarm's certificates would soon be expired$")

    def test_a_clock_may_be_behind_by_less_than_a_day(self):
        """As those in local time are."""
        built = pathlib.Path(BoxTest.program).stat().st_mtime - time.time()
        self.one.set_date(int(built) - DAY_S - 3600)
        self.assertEqual(self.one.ask("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377"})[0], 400)
        self.one.set_date(int(built) - DAY_S + 3600)
        self.one.init()

    def test_the_first_manager_has_a_certificate_for_as_long_as_was_said(self):
        self.one.init(Spec={"CAConfig": {"NodeCertExpiry": 30 * DAY_S * 10**9}})
        days = [time.strftime("%Y-%m-%d", time.gmtime(time.time() + day * DAY_S)) for day in (29, 30, 31)]
        self.assertIn(self.end_of(self.one).split("=")[1][:10], days)

    def test_a_certificate_serves_for_half_of_its_time_at_least(self):
        self.one.init()
        before = self.end_of(self.one)
        self.one.set_date(40 * DAY_S)
        self.one.later(40 * DAY_S)
        for turn in range(20):  # more writes to the log than a renewal takes
            self.one.post("/configs/create", {"Name": f"turn{turn}", "Data": "eA=="})
        self.assertEqual(self.end_of(self.one), before)

    def test_certificates_are_renewed_in_time(self):
        """While they are good, and again if it fails."""
        self.one.init()
        self.assertEqual(self.two.join(self.one)[0], 200)
        before, since = self.end_of(self.two), len(self.two.said())
        self.one.stop()
        for node in self.nodes:
            node.set_date(85 * DAY_S)
        self.two.later(61)
        eventually(lambda: "the node's certificate was not renewed, next try in " in self.two.said()[since:], "it has tried")
        wait = int(self.two.said()[since:].split("next try in ")[1].split(" ")[0])
        self.assertLessEqual(wait, 3600)
        self.one.start()
        self.two.later(wait + 1)
        eventually(lambda: self.end_of(self.two) > before, "another certificate")

    def test_worker_whose_certificate_has_expired(self):
        """Its containers and images are still its own, and it goes on by itself when the clock is right."""
        self.one.init()
        self.assertEqual(self.two.join(self.one)[0], 200)
        for off, words in ((100 * DAY_S, "Swarm certificates have expired. To replace them, leave the swarm and join again."),
                           (-100 * DAY_S, "clock")):
            self.two.set_date(off)
            self.again(self.two)
            shown = self.two.swarm()
            self.assertEqual(shown["LocalNodeState"], "error")
            self.assertIn(words, shown["Error"])
            self.two.later(3)
            self.assertEqual(self.two.swarm()["LocalNodeState"], "error")
            self.two.set_date(0)
            self.two.later(3)
            eventually(lambda: self.two.swarm()["LocalNodeState"] == "active", "it is back")

    def test_the_only_manager_signs_its_own_next_certificate(self):
        self.one.init()
        before = self.end_of(self.one)
        self.one.set_date(100 * DAY_S)
        self.one.later(61)
        eventually(lambda: self.end_of(self.one) > before, "another certificate")
        self.assertEqual(self.one.ask("GET", "/nodes")[0], 200)

    def test_manager_that_comes_back_too_late(self):
        self.one.init()
        self.one.post("/secrets/create", {"Name": "kept", "Data": "eA=="})
        self.one.set_date(100 * DAY_S)
        self.again(self.one)
        self.assertEqual(self.one.swarm()["LocalNodeState"], "error")
        self.one.init(ForceNewCluster=True)
        self.assertEqual([secret["Spec"]["Name"] for secret in self.one.get("/secrets")], ["kept"])

    def test_join_that_takes_too_long_goes_on(self):
        """The client hears of it after 20 s."""
        answers = []
        body = {"ListenAddr": "0.0.0.0:2377", "RemoteAddrs": ["10.9.0.99:2377"], "JoinToken": "SWMTKN-1-" + "0" * 50 + "-" + "0" * 25}
        waiting = threading.Thread(target=lambda: answers.append(self.two.ask("POST", "/swarm/join", body)))
        waiting.start()
        eventually(lambda: self.two.swarm()["LocalNodeState"] == "pending", "it is joining")
        self.two.later(21)
        waiting.join()
        status, said = answers[0]
        self.assertEqual(status, 503)
        self.assertTrue(said["message"].startswith("Timeout was reached before node joined. The attempt to join the swarm will continue"))
        self.assertEqual(self.two.swarm()["LocalNodeState"], "pending")

    def test_dockers_socket_changes_hands(self):
        """The daemon looks every 5 s."""
        path = FOLDER / "docker.sock"

        def answers():
            """The file exists a moment before the daemon listens."""
            try:
                return Api(str(path)).get("/info")["Name"] == "one"
            except (ConnectionRefusedError, FileNotFoundError):
                return False

        self.again(self.one, "--docker-socket", path)
        path.unlink()
        self.one.later(6)
        eventually(answers, "it is back")
        path.unlink()
        with self.one.listener(path):
            inode = path.stat().st_ino
            self.one.later(6)
            eventually(lambda: f"{path} is docker's, or somebody else's" in self.one.said(), "it is another's")
            self.one.later(6)
            self.assertEqual(path.stat().st_ino, inode)
        self.one.later(6)
        eventually(answers, "nobody listens there any more")
        self.again(self.one)


if __name__ == "__main__":
    main()
