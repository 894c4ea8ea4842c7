# SPDX-License-Identifier: BSD-2-Clause
"""
Containers of one node, by docker's command line client (engine.py).
"""
import json
import pathlib
import subprocess
import sys
import time
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from conformance import shape  # noqa: E402
from engine import Engine, MEANT, SOCKET, TASK  # noqa: E402
from lab import wait_for  # noqa: E402


class Containers(Engine):
    def test_ps(self):
        task = self.run_it("sh", "-c", "sleep 100", name="web.1.x", labels=[f"{TASK}=x", "mine=1"])
        ended = self.run_it("false")
        self.docker("wait", ended)
        shown = {line["Names"]: line for line in self.lines("ps", "-a", "--no-trunc")}
        self.assertEqual(shown["web.1.x"]["ID"], task)
        self.assertEqual(shown["web.1.x"]["Command"], "\"sh -c 'sleep 100'\"")
        self.assertEqual(shown["web.1.x"]["Image"], "web:1")
        self.assertEqual(shown["web.1.x"]["Ports"], "80/tcp")
        self.assertEqual(shown["web.1.x"]["State"], "running")
        self.assertRegex(shown["web.1.x"]["Status"], r"^Up (\d+|Less than a) second")
        self.assertIn("of=image", shown["web.1.x"]["Labels"])
        [other] = [line for line in shown.values() if line["ID"] == ended]
        self.assertRegex(other["Status"], r"^Exited \(1\) .* ago$")
        for filters, found in ((["label=mine"], [task]), (["label=mine=2"], []), (["name=web.1"], [task]),
                               (["id=" + task[:8]], [task]), (["is-task=true"], [task]), (["is-task=false", "status=exited"], [ended]),
                               (["name=^/web.1.x$"], [task]), (["name=^web\\.\\d\\.(x|y)$"], [task]), (["name=^/eb"], []),
                               (["status=exited"], [ended]), (["exited=1"], [ended]), (["exited=7"], []),
                               (["ancestor=web:1", "name=^web"], [task]), ([f"since={task}"], [ended]),
                               ([f"before={ended}", "name=web"], [task]), (["health=none", "label=mine"], [task]),
                               (["volume=none"], []), (["expose=79-80/tcp", "label=mine"], [task]), (["expose=81"], []),
                               (["publish=80"], [])):
            words = [word for text in filters for word in ("--filter", text)]
            with self.subTest(filters=filters):
                self.assertEqual(self.docker("ps", "-q", "--no-trunc", *words).split(), found)
        self.assertEqual(self.docker("ps", "-q", "--no-trunc", "-l"), ended)
        for odd in ("status=odd", "exited=odd", "publish=odd", "expose=80/", "is-task=odd"):
            self.assertIn("invalid filter", self.refused("ps", "--filter", odd).lower())
        self.assertIn("invalid filter 'odd'", self.refused("ps", "--filter", "odd=1").lower())

    def test_sizes(self):
        container = self.run_it("sh", "-c", "head -c 100000 /dev/zero >/file; sleep 100")
        wait_for(lambda: self.docker("ps", "-s", "--format", "{{.Size}}", "--filter", f"id={container}")
                 .startswith("100kB (virtual "), 10, "the file")
        own, all_ = map(int, self.docker("inspect", "-s", "-f", "{{.SizeRw}} {{.SizeRootFs}}", container).split())
        self.assertEqual(own, 100000)
        self.assertGreater(all_, 200000)
        self.assertEqual(self.docker("inspect", "-s", "-f", "{{.SizeRw}}", self.run_it("sleep", "100")), "0")
        self.assertEqual(self.docker("inspect", "-f", "{{.SizeRw}}", container), "<nil>")

    def test_inspect(self):
        container = self.run_it("sleep", "100", hostname="me", env=["A=1 2"], user="web", workdir="/data",
                                memory_bytes=32 << 20, cpu_nano=500_000_000, address="10.1.0.2",
                                dns=["10.9.9.9"], hosts=["10.1.1.1 db"], stop_signal="SIGQUIT",
                                health={"test": ["CMD-SHELL", "true"]},
                                mounts=[{"type": "volume", "source": "vol1", "target": "/v"},
                                        {"type": "bind", "source": "/etc", "target": "/e", "read_only": True}])
        [found] = json.loads(self.docker("inspect", container[:12]))
        self.assertEqual((found["Id"], found["Path"], found["Args"]), (container, "sleep", ["100"]))
        self.assertEqual((found["State"]["Status"], found["State"]["Running"]), ("running", True))
        self.assertEqual(found["State"]["FinishedAt"], "0001-01-01T00:00:00Z")
        self.assertEqual(self.host.output(["cat", f"/proc/{found['State']['Pid']}/comm"]), "sleep")
        config = found["Config"]
        self.assertEqual((config["Hostname"], config["User"], config["WorkingDir"], config["Image"]),
                         ("me", "web", "/data", "web:1"))
        self.assertEqual((config["Env"], config["Cmd"], config["Entrypoint"], config["StopSignal"], config["Healthcheck"]),
                         (["A=1 2", "PATH=/bin"], ["sleep", "100"], None, "SIGQUIT", {"Test": ["CMD-SHELL", "true"]}))
        self.assertEqual((found["HostConfig"]["Dns"], found["HostConfig"]["ExtraHosts"]), (["10.9.9.9"], ["db:10.1.1.1"]))
        self.assertEqual([mount["Target"] for mount in found["HostConfig"]["Mounts"]], ["/v", "/e"])
        self.assertEqual(found["NetworkSettings"]["Ports"], {"80/tcp": None})
        self.assertEqual(config["ExposedPorts"], {"80/tcp": {}})
        self.assertEqual((found["HostConfig"]["Memory"], found["HostConfig"]["NanoCpus"]), (32 << 20, 500_000_000))
        self.assertNotIn("Init", found["HostConfig"], "nobody said anything of one")
        self.assertEqual([(mount["Type"], mount["Destination"], mount["RW"]) for mount in found["Mounts"]],
                         [("volume", "/v", True), ("bind", "/e", False)])
        old = self.api("GET", f"/v1.51/containers/{found['Id']}/json")[1]
        self.assertEqual(old["NetworkSettings"]["IPAddress"], "10.1.0.2")
        self.assertEqual(self.docker("inspect", "-f", "{{.State.Status}}", found["Name"][1:]), "running")

    def test_shapes_are_dockerds(self):
        """engine_shapes.json: of the replies of a real dockerd (tests/conformance/shape.py)."""
        container = self.run_it("sleep", "100", init=False, health={"test": ["CMD", "true"], "interval_ns": 10**8},
                                mounts=[{"type": "volume", "source": "shown", "target": "/v"}])
        wait_for(lambda: self.docker("ps", "-q", "--filter", "health=healthy"), 10, "a probe")
        found = []
        for path, recorded in json.loads((pathlib.Path(__file__).parent / "engine_shapes.json").read_text()).items():
            reply = self.api("GET", "/v1.41" + path.replace("ID", container))[1]  # theirs
            found += [f"{path} {line}" for line in shape.differences(recorded, shape.shape_of(reply))]
        self.assertEqual([line for line in found if not MEANT.search(line)], [])

    def test_logs(self):
        container = self.run_it("sh", "-c", "echo out; echo err >&2; printf last")
        self.docker("wait", container)
        done = self.host.run(self.command("logs", container))
        self.assertEqual((done.stdout, done.stderr), ("out\nlast", "err\n"))
        self.assertEqual(self.docker("logs", "--tail", "1", container), "last")
        self.assertRegex(self.docker("logs", "-t", "--tail", "1", container), r"^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{9}Z last$")
        self.assertEqual(self.docker("logs", "--details", "--tail", "1", container), " last")
        self.assertEqual(self.docker("logs", "--since", "2099-01-01T00:00:00Z", container), "")
        self.assertEqual(self.docker("logs", "--until", "2001-01-01T00:00:00Z", container), "")
        self.assertIn("No such container: absent", self.refused("logs", "absent"))
        self.assertEqual(self.api("GET", f"/containers/{container}/logs")[0], 400)

    def test_logs_followed_to_the_end(self):
        container = self.run_it("sh", "-c", "while ! test -e /tmp/end; do echo tick; sleep 0.02; done; echo end")
        with self.host.popen(self.command("logs", "-f", container), stdout=subprocess.PIPE, text=True) as follower:
            for _ in range(10):
                self.assertEqual(follower.stdout.readline(), "tick\n")
            self.host.run(["touch", f"/var/lib/fairlead/tasks/{container}/merged/tmp/end"])
            self.assertEqual(follower.stdout.read().splitlines()[-1], "end")
            self.assertEqual(follower.wait(10), 0)

    def test_logs_of_much_for_a_slow_reader(self):
        container = self.run_it("sh", "-c", "seq 200000")
        self.docker("wait", container)
        with self.host.popen(self.command("logs", "-f", container), stdout=subprocess.PIPE, text=True) as follower:
            self.assertEqual(follower.stdout.readline(), "1\n")
            time.sleep(0.3)
            self.assertEqual(follower.stdout.read().splitlines(), [str(number) for number in range(2, 200001)])

    def test_others_are_answered_while_a_long_log_is_read(self):
        """A hole makes it so long that its end is none to wait for."""
        container = self.run_it("echo", "said")
        self.docker("wait", container)
        path = self.docker("inspect", "-f", "{{.LogPath}}", container)
        size = self.host.output(["stat", "-c", "%s", path])
        for query in ("since=4000000000", "until=1", "tail=1000000000"):
            with self.subTest(query=query):
                self.host.run(["truncate", "-s", "1T", path])
                with self.host.popen(["curl", "-sv", "-m", "60", "--unix-socket", SOCKET,
                                      f"http://x/v1.41/containers/{container}/logs?stdout=1&{query}"],
                                     stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
                    self.assertTrue(any("200 OK" in line for line in reader.stderr))
                    self.assertIn(container, self.docker("ps", "-aq", "--no-trunc"))
                    self.assertIsNone(reader.poll())
                    self.host.run(["truncate", "-s", size, path])
                    self.assertEqual(("said" in reader.stdout.read(), reader.wait()), ("tail" in query, 0))

    def test_logs_until_a_moment_to_come(self):
        container = self.run_it("sh", "-c", "echo tick; sleep 100")
        wait_for(lambda: self.docker("logs", container), 10, "it has said it")
        self.assertEqual(self.docker("logs", "-f", "--until", int(time.time()) + 2, container), "tick")

    def test_terminal(self):
        container = self.run_it("sh", "-c", "echo hi; sleep 0.1", tty=True)
        self.docker("wait", container)
        self.assertEqual(self.docker("logs", container), "hi")

    def test_stop_kill_wait(self):
        def trapping():
            made = self.run_it("sh", "-c", "trap 'exit 5' TERM USR1; echo ready; while :; do sleep 0.01; done")
            wait_for(lambda: self.docker("logs", made), 10, "its traps are set")
            return made
        container = trapping()
        with self.host.popen(self.command("wait", container), stdout=subprocess.PIPE, text=True) as waiting:
            time.sleep(0.2)
            self.assertEqual(self.docker("stop", container), container)
            self.assertEqual(waiting.stdout.read(), "5\n")
        self.assertEqual(self.docker("wait", container), "5")
        self.assertEqual(self.docker("stop", container), container)  # again: fine
        self.assertIn(f"Cannot kill container: {container}: Container {container} is not running",
                      self.refused("kill", container))
        container = trapping()
        self.docker("kill", "-s", "USR1", container)
        self.assertEqual(self.docker("wait", container), "5")
        container = self.run_it("sleep", "100")
        self.assertIn("Invalid signal: ODD", self.refused("kill", "-s", "ODD", container))
        self.docker("kill", container)
        self.assertEqual(self.docker("inspect", "-f", "{{.State.ExitCode}}", container), "137")
        container = trapping()
        self.docker("stop", "-t", "0", container)
        self.assertEqual(self.docker("wait", container), "137", "it is given no time")

    def test_pause(self):
        container = self.run_it("sh", "-c", "while :; do echo tick; sleep 0.01; done",
                                health={"test": ["CMD", "true"], "interval_ns": 10**8})
        self.docker("pause", container)
        self.assertEqual(self.docker("ps", "-q", "--no-trunc", "--filter", "status=paused"), container)
        self.assertIn("(Paused)", self.lines("ps")[0]["Status"])
        self.assertIn("unpause the container before exec", self.refused("exec", container, "true"))
        self.assertIn("is already paused", self.refused("pause", container))
        self.stop_server()
        self.start_server()  # the next daemon finds it as it is
        said = self.docker("logs", container)
        time.sleep(0.2)
        self.assertEqual(self.docker("logs", container), said)
        self.docker("unpause", container)
        wait_for(lambda: self.docker("logs", container) != said, 10, "it goes on")
        self.assertIn("is not paused", self.refused("unpause", container))
        self.docker("pause", container)
        self.docker("stop", "-t", "1", container)
        self.assertIn("is not running", self.refused("pause", container))

    def test_what_is_told(self):
        """The actions that dockerd 20.10 tells of the same commands, and about whom."""
        container = self.run_it("sleep", "100", name="heard")
        for words in (["exec", "heard", "sh", "-c", "exit 3"], ["pause", "heard"], ["unpause", "heard"], ["rename", "heard", "h2"],
                      ["kill", "-s", "HUP", "h2"], ["tag", "web:1", "t:1"], ["rmi", "t:1"], ["volume", "create", "ev"],
                      ["volume", "rm", "ev"]):
            self.host.run(self.command(*words), check=False)
        image_id = self.docker("image", "inspect", "-f", "{{.Id}}", "web:1")
        told = []
        while "volume destroy ev\n" not in told:
            told.append(self.server.stdout.readline())
        self.assertEqual("".join(told[told.index(f"container exec_create: sh -c exit 3 {container}\n"):]).splitlines(), [
            *(f"container {action} {container}" for action in (
                "exec_create: sh -c exit 3", "exec_start: sh -c exit 3", "exec_die", "pause", "unpause", "rename", "kill")),
            f"image tag {image_id}", f"image untag {image_id}", "volume create ev", "volume destroy ev"])

    def test_rename(self):
        one, other = self.run_it("sleep", "100", name="one"), self.run_it("sleep", "100", name="other")
        self.docker("rename", "one", "first")
        self.assertEqual(self.docker("ps", "-q", "--no-trunc", "--filter", "name=^first$"), one)
        self.assertIn(f'The container name "/other" is already in use by container "{other}"',
                      self.refused("rename", one, "other"))
        self.assertIn("Invalid container name (/a b)", self.refused("rename", one, "a b"))
        self.stop_server()
        self.start_server()
        self.assertEqual(self.docker("inspect", "-f", "{{.Name}}", one), "/first")

    def test_diff(self):
        """As dockerd 20.10 has it of the same commands in the same image, in the order of names."""
        container = self.run_it("sh", "-c", "echo x >/new; mkdir /data/n; echo >/data/n/z; rm /www/index.html; rm -r /tmp; "
                                "mkdir /tmp; echo >>/etc/passwd; ln -s x /l", mounts=[{"type": "tmpfs", "target": "/v"}])
        self.docker("wait", container)
        self.assertEqual(sorted(self.docker("diff", container).splitlines()),
                         ["A /data/n", "A /data/n/z", "A /l", "A /new", "A /v", "C /data", "C /etc", "C /etc/passwd", "C /www",
                          "D /www/index.html"])
        quiet = self.run_it("true")
        self.docker("wait", quiet)
        self.assertEqual(self.docker("diff", quiet), "")

    def test_top(self):
        container = self.run_it("sh", "-c", "sleep 888 & sleep 999")
        shown = self.docker("top", container).splitlines()
        self.assertEqual(shown[0].split(), "UID PID PPID C STIME TTY TIME CMD".split())
        self.assertEqual(sorted(line.split(None, 7)[7] for line in shown[1:]),
                         ["sleep 888", "sleep 999"])
        self.assertEqual(self.docker("top", container, "-eo", "pid,comm").splitlines()[0].split(), ["PID", "COMMAND"])
        self.assertIn("Couldn't find PID field", self.refused("top", container, "-eo", "comm"))
        self.assertIn("error running ps", self.refused("top", container, "--odd"))
        self.docker("kill", container)
        self.assertIn("is not running", self.refused("top", container))

    def test_stats(self):
        container = self.run_it("sh", "-c", "while :; do :; done", memory_bytes=32 << 20, cpu_nano=500_000_000)
        _, found = self.api("GET", f"/containers/{container}/stats?stream=0")
        self.assertEqual((found["id"], found["memory_stats"]["limit"]), (container, 32 << 20))
        self.assertGreater(found["memory_stats"]["usage"], 0)
        used, before = (found[key]["cpu_usage"]["total_usage"] for key in ("cpu_stats", "precpu_stats"))
        self.assertGreater(used, before)
        self.assertGreater(found["cpu_stats"]["system_cpu_usage"], found["precpu_stats"]["system_cpu_usage"])
        self.assertEqual(found["pids_stats"]["current"], 1)
        with self.host.popen(["curl", "-sN", "--unix-socket", SOCKET, f"http://x/containers/{container}/stats"],
                             stdout=subprocess.PIPE, text=True) as stream:
            first, second = (json.loads(stream.stdout.readline()) for _ in range(2))
            self.assertEqual(second["precpu_stats"], first["cpu_stats"])
            stream.kill()
        # What clients add up is there, though there is nothing yet, or no more.
        zeros = {"cpu_usage": dict.fromkeys(("total_usage", "usage_in_kernelmode", "usage_in_usermode"), 0),
                 "throttling_data": dict.fromkeys(("periods", "throttled_periods", "throttled_time"), 0)}
        self.assertEqual(first["precpu_stats"], zeros)
        self.assertEqual(self.api("GET", f"/containers/{container}/stats?stream=0&one-shot=1")[1]["precpu_stats"], zeros)
        [shown] = self.lines("stats", "--no-stream", container)
        self.assertRegex(shown["MemUsage"], "/ 32MiB$")
        self.assertGreater(float(shown["CPUPerc"].rstrip("%")), 1)
        self.docker("kill", container)
        ended = self.api("GET", f"/containers/{container}/stats?stream=0")[1]
        self.assertEqual((ended["memory_stats"], ended["cpu_stats"], ended["precpu_stats"]), ({}, zeros, zeros))
        self.assertEqual(ended["blkio_stats"], dict.fromkeys(found["blkio_stats"]))

    def test_restart(self):
        container = self.run_it("sleep", "100", init=True, labels=[f"{TASK}=x"])
        self.assertEqual(self.docker("restart", container), container)
        self.assertEqual(self.docker("inspect", "-f", "{{.State.Running}}", container), "false")
        self.assertIn("its service starts another", self.refused("restart", container))

    def test_rm(self):
        container = self.run_it("sleep", "100")
        self.assertIn(f"You cannot remove a running container {container}. Stop the container before attempting "
                      "removal or force remove", self.refused("rm", container))
        with self.host.popen([*map(str, ("curl", "-sv", "-X", "POST", "--unix-socket", SOCKET,
                                         f"http://x/containers/{container}/wait?condition=removed"))],
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as waiting:
            self.assertTrue(any(line.startswith("< HTTP/1.1 200") for line in waiting.stderr), "it waits")
            self.assertEqual(self.docker("rm", "-f", container), container)
            self.assertEqual(json.loads(waiting.stdout.read()), {"Error": None, "StatusCode": 137})
        self.assertFalse((self.state / "tasks" / container).exists())
        self.assertIn(f"No such container: {container}", self.refused("rm", container))

    def test_prune(self):
        ended = self.run_it("true", labels=["pruned=1"])
        running = self.run_it("sleep", "100", labels=["pruned=1"])
        self.docker("wait", ended)
        for until in ("1h", "1.5h", "1h30m", "2020-01-31", "2020-01-31T12:30", "1600000000.5", "0"):
            self.assertNotIn(ended, self.docker("container", "prune", "-f", "--filter", f"until={until}"))
        self.assertIn('invalid value "soon" for a time', self.refused("container", "prune", "-f", "--filter", "until=soon"))
        self.assertIn(ended, self.docker("container", "prune", "-f", "--filter", "label=pruned"))
        self.assertEqual(self.docker("ps", "-aq", "--no-trunc", "--filter", "label=pruned"), running)

    def test_not_there(self):
        self.assertIn("No such container: nope", self.refused("inspect", "--type", "container", "nope"))
        refused = self.refused("run", "web:1", code=125)
        self.assertIn("container create: not implemented by Fairlead yet", refused)  # it has no worker


if __name__ == "__main__":
    unittest.main()
