#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
What is done to containers: create, start, stop, kill, wait, pause, rename, rm, prune; and what `docker events` tells of it:
life_test.py FAIRLEADD
"""
import json
import pathlib
import select
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import BoxTest, Connection, eventually, filters, main  # noqa: E402

PATIENT = ("sh", "-c", "trap 'exit 5' TERM; trap 'exit 6' USR1; echo ready; while :; do sleep 0.01; done")


class LifeTest(BoxTest):
    def state(self, name):
        return self.node.get(f"/containers/{name}/json")["State"]

    def patient(self, name, **options):
        """Ends with 5 at SIGTERM and 6 at SIGUSR1; its ID."""
        made = self.once(name, *PATIENT, **options)
        eventually(lambda: b"ready" in (self.node.ask("GET", f"/containers/{name}/logs?stdout=1")[1] or b""), "its traps")
        return made

    def wait(self, name, condition=""):
        """Waits in the background: headers have come, the answer will."""
        connection = Connection(self.node.path)
        connection.request("POST", f"/containers/{name}/wait?condition={condition}")
        self.addCleanup(connection.close)
        return connection.getresponse()

    # -- create ----------------------------------------------------------------------------------
    def test_create_refuses(self):
        create = "/containers/create?name="
        made = self.once("taken", start=False)
        self.refuse("POST", create + "taken", {"Image": "web:1"}, 409, f'Conflict. The container name "/taken" is already in use by '
                    f'container "{made}". You have to remove (or rename) that container to be able to reuse that name.')
        for name in ("a", "-ab", ".ab", "a%20b", "a/b"):
            with self.subTest(name):
                status, said = self.node.ask("POST", create + name, {"Image": "web:1"})
                self.assertEqual(status, 400)
                self.assertIn("Invalid container name (", said["message"])
        self.refuse("POST", create, {}, 400, "no image is named")
        self.refuse("POST", create, {"Image": "nope"}, 404, "No such image: nope:latest")
        self.refuse("POST", create, {"Image": "web:1", "HostConfig": {"NetworkMode": "nope"}}, 400,
                    self.node.ask("POST", create, {"Image": "web:1", "HostConfig": {"NetworkMode": "nope"}})[1]["message"])
        self.refuse("POST", create, {"Image": "web:1", "HostConfig": {"Devices": [{"PathOnHost": "/dev/null"}]}}, 400,
                    "--device is not supported by Fairlead")
        self.assertEqual(self.node.ask("POST", create, b"{")[0], 400)

    def test_create_gives_a_name_and_an_id(self):
        made = self.node.post("/containers/create", {"Image": "web:1"}, 201)
        self.addCleanup(self.node.ask, "DELETE", f"/containers/{made['Id']}")
        self.assertRegex(made["Id"], "^[0-9a-f]{64}$")
        self.assertEqual(made["Warnings"], [])
        self.assertRegex(self.node.get(f"/containers/{made['Id']}/json")["Name"], "^/[a-z]+_[a-z]+$")
        with_slash = self.node.post("/containers/create?name=/slash", {"Image": "web:1"}, 201)["Id"]
        self.addCleanup(self.node.ask, "DELETE", f"/containers/{with_slash}")
        self.assertEqual(self.node.get("/containers/slash/json")["Id"], with_slash)

    # -- start -----------------------------------------------------------------------------------
    def test_start(self):
        made = self.once("starts", "sleep", "1000", start=False)
        self.assertEqual(self.node.ask("POST", "/containers/starts/start"), (204, None))
        self.assertEqual(self.node.ask("POST", "/containers/starts/start"), (304, None))
        self.assertEqual(self.state(made)["Status"], "running")
        self.refuse("POST", "/containers/nope/start", None, 404, "No such container: nope")

    def test_start_says_what_is_wrong_with_the_program(self):
        before = "OCI runtime create failed: unable to start container process"
        for name, program, says in (("missing", "nosuch", 'exec: "nosuch": executable file not found in $PATH: unknown'),
                                    ("denied", "/etc/passwd", 'exec: "/etc/passwd": permission denied: unknown')):
            with self.subTest(program):
                self.once(name, program, start=False)
                self.refuse("POST", f"/containers/{name}/start", None, 400, f"{before}: {says}")
        self.once("path", "/no/such", start=False)
        status, said = self.node.ask("POST", "/containers/path/start")
        self.assertEqual(status, 400)
        self.assertIn(f'{before}: exec: "/no/such": ', said["message"])
        self.assertEqual([self.state(name)["ExitCode"] for name in ("missing", "denied", "path")], [127, 126, 127])

    def test_restart(self):
        self.patient("again")
        first = self.state("again")["Pid"]
        self.assertEqual(self.node.ask("POST", "/containers/again/restart"), (204, None))
        self.assertNotIn(self.state("again")["Pid"], (0, first))
        self.node.post("/containers/again/kill")
        self.assertEqual(self.node.ask("POST", "/containers/again/restart"), (204, None))
        self.assertTrue(self.state("again")["Running"])
        self.refuse("POST", "/containers/nope/restart", None, 404, "No such container: nope")

    # -- stop, kill, wait ------------------------------------------------------------------------
    def test_stop(self):
        self.patient("stopped")
        waiting = self.wait("stopped")
        self.assertEqual(self.node.ask("POST", "/containers/stopped/stop"), (204, None))
        self.assertEqual(json.loads(waiting.read()), {"Error": None, "StatusCode": 5})
        self.assertEqual(self.node.ask("POST", "/containers/stopped/stop"), (304, None))
        self.refuse("POST", "/containers/nope/stop", None, 404, "No such container: nope")

    def test_stop_waits_for_its_own_container(self):
        self.once("slow", "sleep", "1000")
        events, connection = self.events(), Connection(self.node.path)
        self.addCleanup(connection.close)
        connection.request("POST", "/containers/slow/stop?t=1000")
        events.until("container", "kill")
        waiting = self.wait("slow")
        for target in ("stop?t=1000", "wait"):  # of clients that give up
            impatient = Connection(self.node.path)
            impatient.request("POST", f"/containers/slow/{target}")
            self.node.get("/_ping")
            impatient.close()
        self.node.post(f"/containers/{self.once('other', 'true')}/wait")
        self.assertEqual(select.select([connection.sock], [], [], 0)[0], [])
        self.node.post("/containers/slow/kill")
        self.assertEqual((connection.getresponse().status, json.loads(waiting.read())["StatusCode"]), (204, 137))

    def test_events_by_what_they_are_about(self):
        since, made = time.time(), self.once("about-a", start=False, Labels={"team": "a"})
        self.once("about-b", start=False, Labels={"teams": "a"})
        target = f"/events?since={since:.6f}&until={time.time():.6f}&"
        for terms, names in (({"label": ["team"]}, "a"), ({"label": ["teams=a"]}, "b"), ({"label": ["team=b"]}, ""),
                             ({"image": ["web"]}, "ab"), ({"image": ["web:1"]}, "ab"), ({"image": ["web:2"]}, ""),
                             ({"container": [made[:12]]}, "a"), ({"container": ["about-b"]}, "b"), ({"network": ["about-b"]}, "")):
            with self.subTest(terms):
                told = str(self.node.get(target + filters(**terms)))
                self.assertEqual("".join(name for name in "ab" if f"about-{name}" in told), names)
        for query in ("since=2&until=1", "filters=odd"):
            self.assertEqual(self.node.ask("GET", f"/events?{query}")[0], 400)

    def test_stop_with_another_signal(self):
        made = self.patient("signalled")
        events = self.events()
        self.refuse("POST", "/containers/signalled/stop?signal=ODD", None, 400, "Invalid signal: ODD")
        self.assertEqual(self.node.ask("POST", "/containers/signalled/stop?signal=USR1&t=1000"), (204, None))
        self.assertEqual(self.state("signalled")["ExitCode"], 6)
        told = events.until("container", "die", made)
        self.assertEqual([action for _, action, _ in told], ["kill", "die"])
        self.assertEqual(told[0][2], {"ID": made, "image": "web:1", "name": "signalled", "of": "image", "signal": "10"})
        self.assertEqual(told[1][2]["exitCode"], "6")

    def test_stop_ends_what_does_not_listen(self):
        """PID 1 does not hear SIGTERM without a handler. The default grace, 10 s, would still run."""
        self.once("deaf", "sleep", "1000")
        self.assertEqual(self.node.ask("POST", "/containers/deaf/stop?t=0"), (204, None))
        self.assertEqual(self.state("deaf")["ExitCode"], 137)

    def test_kill(self):
        made = self.patient("killed")
        self.refuse("POST", "/containers/killed/kill?signal=ODD", None, 400, "Invalid signal: ODD")
        self.assertEqual(self.node.ask("POST", "/containers/killed/kill?signal=SIGUSR1"), (204, None))
        self.assertEqual(self.node.post("/containers/killed/wait")["StatusCode"], 6)
        self.refuse("POST", "/containers/killed/kill", None, 409, f"Cannot kill container: killed: Container {made} is not running")
        self.refuse("POST", "/containers/nope/kill", None, 404, "Cannot kill container: nope: No such container: nope")
        self.once("killed9", "sleep", "1000")
        self.assertEqual(self.node.ask("POST", "/containers/killed9/kill"), (204, None))
        self.assertEqual(self.state("killed9")["ExitCode"], 137)

    def test_wait_for_what_is_named(self):
        self.refuse("POST", "/containers/killed/wait?condition=odd", None, 404, "No such container: killed")
        self.once("awaited", "sh", "-c", "exit 3")
        self.assertEqual(json.loads(self.wait("awaited").read())["StatusCode"], 3)
        self.refuse("POST", "/containers/awaited/wait?condition=odd", None, 400, 'invalid condition: "odd"')
        next_, removed = self.wait("awaited", "next-exit"), self.wait("awaited", "removed")
        self.node.post("/containers/awaited/start")
        self.assertEqual(json.loads(next_.read())["StatusCode"], 3)
        self.assertEqual(self.node.ask("DELETE", "/containers/awaited"), (204, None))
        self.assertEqual(json.loads(removed.read())["StatusCode"], 3)

    def test_restart_of_one_that_goes_with_its_end(self):
        self.once("brief", "sh", "-c", "trap exit TERM; while :; do sleep 0.01; done", HostConfig={"AutoRemove": True})
        self.assertEqual(self.node.ask("POST", "/containers/brief/restart"), (204, None))
        self.assertTrue(self.state("brief")["Running"])
        self.assertEqual(self.node.ask("POST", "/containers/brief/stop"), (204, None))
        eventually(lambda: self.node.ask("GET", "/containers/brief/json")[0] == 404, "it is gone")

    def test_restart_policy_ends_when_its_user_stops_it(self):
        self.once("often", "sh", "-c", "exit 1", HostConfig={"RestartPolicy": {"Name": "on-failure", "MaximumRetryCount": 2}})
        eventually(lambda: (one := self.node.get("/containers/often/json"))["RestartCount"] == 2 and
                   one["State"]["Status"] == "exited", "it has been tried three times")
        self.once("ever", *PATIENT, HostConfig={"RestartPolicy": {"Name": "always"}})
        self.node.post("/containers/ever/kill")
        self.assertEqual((self.state("ever")["Status"], self.node.get("/containers/ever/json")["RestartCount"]), ("exited", 0))

    # -- pause, rename ---------------------------------------------------------------------------
    def test_pause(self):
        made = self.once("paused", "sleep", "1000")
        freezer = self.node.group(made, "freezer", freezer__state="THAWED") / "freezer.state"
        events = self.events()
        self.refuse("POST", "/containers/paused/unpause", None, 500, f"Container {made} is not paused")
        self.assertEqual(self.node.ask("POST", "/containers/paused/pause"), (204, None))
        self.assertEqual(freezer.read_text(), "FROZEN")
        self.assertEqual((self.state(made)["Status"], self.state(made)["Paused"], self.state(made)["Running"]), ("paused", True, True))
        self.refuse("POST", "/containers/paused/pause", None, 409, f"Container {made} is already paused")
        self.refuse("POST", "/containers/paused/exec", {"Cmd": ["true"]}, 409,
                    f"Container {made} is paused, unpause the container before exec")
        self.refuse("POST", "/containers/paused/attach?stream=1", None, 409,
                    f"Container {made} is paused, unpause the container before attach.")
        self.assertEqual(self.node.get("/info")["ContainersPaused"], 1)
        self.assertRegex(self.node.get("/containers/json")[0]["Status"], r"^Up .* \(Paused\)$")
        self.assertEqual(self.node.ask("POST", "/containers/paused/unpause"), (204, None))
        self.assertEqual(freezer.read_text(), "THAWED")
        self.assertEqual([action for _, action, _ in events.until("container", "unpause", made)], ["pause", "unpause"])
        self.node.post("/containers/paused/kill")
        for action in ("pause", "unpause"):
            self.refuse("POST", f"/containers/paused/{action}", None, 409, f"Container {made} is not running")

    def test_rename(self):
        made = self.once("before", start=False)
        self.once("other", start=False)
        events = self.events()
        for name, status, says in (
                ("", 400, "Neither old nor new names may be empty"),
                ("/", 400, "Neither old nor new names may be empty"),
                ("a%20b", 400, "Error when allocating new name: Invalid container name (/a b), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed"),
                ("before", 400, "Renaming a container with the same name as its current name")):
            self.refuse("POST", f"/containers/before/rename?name={name}", None, status, says)
        status, said = self.node.ask("POST", "/containers/before/rename?name=other")
        self.assertEqual(status, 409)
        self.assertTrue(said["message"].startswith("Error when allocating new name: "), said)
        self.assertEqual(self.node.ask("POST", "/containers/before/rename?name=/after"), (204, None))
        self.assertEqual(self.node.get("/containers/after/json")["Id"], made)
        [told] = events.until("container", "rename", made)
        self.assertEqual(told[2], {"ID": made, "image": "web:1", "name": "after", "oldName": "/before", "of": "image"})
        self.assertEqual([self.node.ask("POST", f"/containers/{made}/rename?name={'n' * size}")[0] for size in (256, 255)], [400, 204])

    # -- rm, prune -------------------------------------------------------------------------------
    def test_rm(self):
        made = self.once("removed", "sleep", "1000")
        self.refuse("DELETE", "/containers/removed", None, 409, f"You cannot remove a running container {made}. Stop the container "
                    "before attempting removal or force remove")
        self.assertEqual(self.node.ask("DELETE", "/containers/removed?force=1"), (204, None))
        self.refuse("DELETE", "/containers/removed", None, 404, "No such container: removed")
        self.assertFalse((self.node.folder / "state/tasks" / made).exists())
        self.once("fresh", start=False)
        self.assertEqual(self.node.ask("DELETE", "/containers/fresh"), (204, None))

    def test_rm_of_itself(self):
        made = self.once("fleeting", "true", HostConfig={"AutoRemove": True}, start=False)
        waiting = self.wait("fleeting", "removed")
        self.node.post("/containers/fleeting/start")
        self.assertEqual(json.loads(waiting.read()), {"Error": None, "StatusCode": 0})
        self.assertEqual(self.node.ask("GET", f"/containers/{made}/json")[0], 404)

    def test_one_that_goes_with_its_end(self):
        self.once("forced", "sleep", "1000", HostConfig={"AutoRemove": True})
        self.assertEqual(self.node.ask("DELETE", "/containers/forced?force=1"), (204, None))

    def test_waiting_ends_with_its_client(self):
        self.once("waited", "sleep", "1000")
        waiting = self.wait("waited")
        waiting.close()
        connection = Connection(self.node.path)
        connection.request("POST", "/containers/waited/stop?t=1000")
        connection.close()
        self.node.post("/containers/waited/kill")
        self.assertEqual(self.state("waited")["ExitCode"], 137)

    def test_prune(self):
        ended = self.once("over", "true", Labels={"prune": "1"})
        created = self.once("never", start=False, Labels={"prune": "2"})
        self.once("runs", "sleep", "1000", Labels={"prune": "1"})
        self.node.post("/containers/over/wait")
        events = self.events()

        def prune(**terms):
            return self.node.post("/containers/prune?" + filters(**terms), status=200)["ContainersDeleted"]
        self.assertEqual(prune(label=["prune"], until=["1h"]), [])
        self.assertEqual(prune(label=["prune"], until=["1000000000"]), [])
        self.assertEqual(prune(label=["prune=3"]), [])
        self.assertEqual(prune(**{"label": ["prune"], "label!": ["prune=1"]}), [created])
        self.assertEqual(prune(label=["prune"], until=["0"]), [])
        self.assertEqual(prune(label=["prune"]), [ended])
        self.assertEqual(self.node.ask("POST", "/containers/prune?" + filters(until=["soon"]))[0], 400)
        self.refuse("POST", "/containers/prune?" + filters(odd=["1"]), None, 400, "Invalid filter 'odd'")
        self.assertEqual(self.state("runs")["Running"], True)
        told = events.until("container", "prune")
        self.assertEqual(told[-1][2], {"ID": "", "reclaimed": "0"})


if __name__ == "__main__":
    main()
