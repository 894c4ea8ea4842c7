#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""docker ps, inspect, logs, top, stats and diff of containers that run, have ended, and never ran: show_test.py FAIRLEADD."""
import json
import os
import pathlib
import re
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import BoxTest, Connection, eventually, filters, frames, main  # noqa: E402

TIME = re.compile(r"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$")
NEVER = "0001-01-01T00:00:00Z"


class ShowTest(BoxTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        run = cls.node.run
        cls.web = run("web", "sleep", "1 0", start=False, Labels={"tier": "front", "x": "1"})
        cls.full = run("full", "sleep", "1000", Labels={"tier": "back"}, Env=["A=1"], Hostname="me", User="web", WorkingDir="/data",
                       StopSignal="SIGQUIT", ExposedPorts={"53/udp": {}}, Healthcheck={"Test": ["CMD", "true"], "Interval": 10**13},
                       HostConfig={"Binds": ["data:/v:ro", "/etc:/e"], "Memory": 64 << 20, "NanoCpus": 500_000_000,
                                   "Dns": ["10.1.1.1"], "ExtraHosts": ["db:10.1.1.2"], "PidsLimit": 50, "ReadonlyRootfs": True,
                                   "RestartPolicy": {"Name": "on-failure", "MaximumRetryCount": 3}})
        cls.ended = run("ended", "sh", "-c", "echo out; echo err >&2; echo '{\"a\": 1}'; exit 7", Tty=False,
                        Env=["B=b"], HostConfig={"LogConfig": {"Type": "json-file", "Config": {"env": "B", "tag": "T"}}})
        cls.node.post("/containers/ended/wait")

    def ps(self, query="", **terms):
        return [one["Names"][0][1:] for one in self.node.get(f"/containers/json?{query}&{filters(**terms)}")]

    # -- docker ps -------------------------------------------------------------------------------
    def test_ps_shows_what_runs_and_with_all_the_rest_the_newest_first(self):
        self.assertEqual(self.ps(), ["full"])
        self.assertEqual(self.ps("all=1"), ["ended", "full", "web"])
        self.assertEqual(self.ps("limit=2"), ["ended", "full"])
        self.assertEqual(self.ps("limit=1"), ["ended"])
        self.assertEqual(self.ps("limit=9"), ["ended", "full", "web"])
        self.assertEqual(self.ps("limit=-1"), ["full"])

    def test_ps_of_one_that_runs(self):
        [shown] = self.node.get("/containers/json")
        self.assertRegex(shown.pop("Status"), r"^Up (Less than a second|\d+ seconds?) \(health: starting\)$")
        self.assertGreater(shown.pop("Created"), 1_700_000_000)
        self.assertRegex(shown.pop("ImageID"), "^sha256:[0-9a-f]{64}$")
        self.assertEqual(shown, {
            "Id": self.full, "Names": ["/full"], "Image": "web:1", "Command": "sleep 1000", "State": "running",
            "Labels": {"of": "image", "tier": "back"}, "Ports": [{"PrivatePort": 80, "Type": "tcp"}],
            "HostConfig": {"NetworkMode": "none"}, "NetworkSettings": {"Networks": {}},
            "Health": {"Status": "starting", "FailingStreak": 0}, "Mounts": self.mounts()})

    def mounts(self):
        return [{"Type": "volume", "Name": "data", "Source": f"{self.node.folder}/state/volumes/data/_data", "Destination": "/v",
                 "Driver": "local", "Mode": "z", "RW": False, "Propagation": ""},
                {"Type": "bind", "Source": "/etc", "Destination": "/e", "Mode": "", "RW": True, "Propagation": "rprivate"}]

    def test_ps_of_those_that_do_not_run(self):
        ended, _, created = self.node.get("/containers/json?all=1")
        self.assertRegex(ended["Status"], r"^Exited \(7\) (Less than a second|\d+ seconds?) ago$")
        self.assertEqual((ended["State"], ended["Ports"], ended["Mounts"]), ("exited", [], []))
        self.assertEqual(ended["Health"], {"Status": "none", "FailingStreak": 0})
        self.assertEqual((created["Status"], created["State"], created["Command"]), ("Created", "created", "sleep '1 0'"))

    def test_ps_with_sizes(self):
        shown = {one["Names"][0]: one for one in self.node.get("/containers/json?all=1&size=1")}
        size = self.node.get("/images/web:1/json")["Size"]
        self.assertGreater(size, 100_000)
        self.assertEqual({one["SizeRootFs"] for one in shown.values()}, {size})
        self.assertNotIn("SizeRw", shown["/full"])  # dockerd leaves out a 0 here
        self.assertNotIn("Folder", shown["/full"])
        self.assertNotIn("SizeRootFs", self.node.get("/containers/json")[0])

    def test_ps_filters(self):
        for terms, found in (
                ({"name": ["ful"]}, ["full"]), ({"name": ["^/full$"]}, ["full"]), ({"name": ["^ull"]}, []),
                ({"id": [self.full[:9]]}, ["full"]), ({"id": ["x"]}, []),
                ({"label": ["tier"]}, ["full", "web"]), ({"label": ["tier=front"]}, ["web"]), ({"label": ["tier", "x=1"]}, ["web"]),
                ({"label": ["tier=no"]}, []), ({"label": ["of=image"]}, ["ended", "full", "web"]),
                ({"status": ["exited"]}, ["ended"]), ({"status": ["created", "running"]}, ["full", "web"]),
                ({"status": ["paused"]}, []), ({"exited": ["7"]}, ["ended"]), ({"exited": ["0"]}, []), ({"exited": ["0", "7"]}, ["ended"]),
                ({"health": ["starting"]}, ["full"]), ({"health": ["none"]}, ["ended", "web"]), ({"health": ["healthy"]}, []),
                ({"ancestor": ["web:1"]}, ["ended", "full", "web"]), ({"ancestor": ["web:2"]}, []),
                ({"before": ["ended"]}, ["full", "web"]), ({"before": ["web"]}, []), ({"since": ["web"]}, ["ended", "full"]),
                ({"since": ["ended"]}, []), ({"since": ["web"], "before": ["ended"]}, ["full"]),
                ({"volume": ["data"]}, ["full"]), ({"volume": ["/e"]}, ["full"]), ({"volume": ["dat"]}, []),
                ({"expose": ["80"]}, ["ended", "full", "web"]), ({"expose": ["79-80/tcp"]}, ["ended", "full", "web"]),
                ({"expose": ["80-90"]}, ["ended", "full", "web"]), ({"expose": ["81-90"]}, []), ({"expose": ["70-79"]}, []),
                ({"expose": ["80/udp"]}, []), ({"publish": ["80"]}, []), ({"network": ["bridge"]}, []),
                ({"is-task": ["true"]}, []), ({"is-task": ["false"]}, ["ended", "full", "web"])):
            with self.subTest(terms):
                self.assertEqual(self.ps("all=1", **terms), found)

    def test_ps_looks_at_all_where_a_filter_is_about_their_end(self):
        self.assertEqual(self.ps(status=["exited"]), ["ended"])
        self.assertEqual(self.ps(exited=["7"]), ["ended"])
        self.assertEqual(self.ps(before=["full"]), ["web"])
        self.assertEqual(self.ps(since=["full"]), ["ended"])
        self.assertEqual(self.ps(label=["tier=front"]), [])

    def test_ps_refuses_filters_in_dockers_words(self):
        for field, term in (("status", "odd"), ("health", "odd"), ("exited", "7x"), ("exited", ""), ("publish", "x"),
                            ("expose", "80/"), ("expose", "80-/tcp"), ("expose", "80/tcp0")):
            with self.subTest(field=field, term=term):
                self.refuse("GET", "/containers/json?" + filters(**{field: [term]}), None, 400, f"invalid filter '{field}={term}'")
        self.refuse("GET", "/containers/json?" + filters(**{"is-task": ["odd"]}), None, 400, "Invalid filter 'is-task=[odd]'")
        self.refuse("GET", "/containers/json?" + filters(odd=["1"]), None, 400, "Invalid filter 'odd'")
        for field in ("before", "since"):
            self.refuse("GET", "/containers/json?" + filters(**{field: ["nope"]}), None, 404, "No such container: nope")

    # -- docker inspect --------------------------------------------------------------------------
    def test_inspect_finds_by_name_id_and_its_beginning(self):
        for name in ("full", self.full, self.full[:12]):
            self.assertEqual(self.node.get(f"/containers/{name}/json")["Id"], self.full)
        self.refuse("GET", "/containers/nope/json", None, 404, "No such container: nope")

    def test_inspect_shows_the_container(self):
        shown = self.node.get("/containers/full/json")
        folder = f"{self.node.folder}/state/tasks/{self.full}"
        for key in ("Config", "HostConfig", "NetworkSettings", "State"):
            shown.pop(key)
        self.assertRegex(shown.pop("Created"), TIME)
        self.assertEqual(shown.pop("Image"), self.node.get("/images/web:1/json")["Id"])
        self.assertEqual(shown, {
            "Id": self.full, "Path": "sleep", "Args": ["1000"], "Name": "/full", "RestartCount": 0, "Driver": "overlay2",
            "Platform": "linux", "MountLabel": "", "ProcessLabel": "", "AppArmorProfile": "", "ExecIDs": None,
            "ResolvConfPath": f"{folder}/resolv.conf", "HostnamePath": f"{folder}/hostname", "HostsPath": f"{folder}/hosts",
            "LogPath": f"{folder}/{self.full}-json.log", "Mounts": self.mounts(),
            "GraphDriver": {"Name": "overlay2", "Data": {"MergedDir": f"{folder}/merged", "UpperDir": f"{folder}/upper",
                                                         "WorkDir": f"{folder}/work"}}})

    def test_inspect_shows_the_state(self):
        running = self.node.get("/containers/full/json")["State"]
        self.assertRegex(running.pop("StartedAt"), TIME)
        self.assertEqual(pathlib.Path(f"/proc/{running.pop('Pid')}/comm").read_text(), "sleep\n")
        no = dict.fromkeys(("Paused", "Restarting", "OOMKilled", "Dead"), False)
        self.assertEqual(running, {"Status": "running", "Running": True, **no, "ExitCode": 0, "Error": "", "FinishedAt": NEVER,
                                   "Health": {"Status": "starting", "FailingStreak": 0, "Log": []}})
        ended = self.node.get("/containers/ended/json")["State"]
        self.assertRegex(ended["StartedAt"], TIME)
        self.assertGreaterEqual(ended.pop("FinishedAt"), ended.pop("StartedAt"))
        self.assertEqual(ended, {"Status": "exited", "Running": False, **no, "ExitCode": 7, "Error": "", "Pid": 0})
        self.assertEqual(self.node.get("/containers/web/json")["State"], {
            "Status": "created", "Running": False, **no, "ExitCode": 0, "Error": "", "Pid": 0, "StartedAt": NEVER, "FinishedAt": NEVER})

    def test_inspect_shows_probes(self):
        self.once("probed", "sleep", "1000", Healthcheck={"Test": ["CMD-SHELL", "echo fine; exit 3"], "Interval": 10**7, "Retries": 2})
        eventually(lambda: self.ps(health=["unhealthy"]) == ["probed"], "it has failed twice")
        health = self.node.get("/containers/probed/json")["State"]["Health"]
        self.assertEqual((health["Status"], health["FailingStreak"] >= 2), ("unhealthy", True))
        first = health["Log"][0]
        self.assertEqual((first["ExitCode"], first["Output"], first["Start"] < first["End"]), (3, "fine\n", True))
        [listed] = [one for one in self.node.get("/containers/json") if one["Names"] == ["/probed"]]
        self.assertRegex(listed["Status"], r"\(unhealthy\)$")
        self.assertEqual(listed["Health"]["Status"], "unhealthy")

    def test_inspect_shows_the_config(self):
        self.assertEqual(self.node.get("/containers/full/json")["Config"], {
            "Hostname": "me", "Domainname": "", "User": "web", "Env": ["A=1", "PATH=/bin"], "Cmd": ["sleep", "1000"], "Entrypoint": None,
            "WorkingDir": "/data", "Image": "web:1", "Labels": {"of": "image", "tier": "back"}, "StopSignal": "SIGQUIT",
            "ExposedPorts": {"80/tcp": {}, "53/udp": {}}, "Healthcheck": {"Test": ["CMD", "true"], "Interval": 10**13},
            "Volumes": None, "OnBuild": None,
            **dict.fromkeys(("AttachStdin", "AttachStdout", "AttachStderr", "Tty", "OpenStdin", "StdinOnce"), False)})
        self.assertEqual(self.node.get("/containers/web/json")["Config"]["Hostname"], self.web[:12])

    def test_inspect_shows_what_it_was_given_of_the_host(self):
        shown = self.node.get("/containers/full/json")["HostConfig"]
        for key, value in {"Binds": ["data:/v:ro", "/etc:/e"], "Memory": 64 << 20, "MemorySwap": 128 << 20, "NanoCpus": 500_000_000,
                           "Dns": ["10.1.1.1"], "ExtraHosts": ["db:10.1.1.2"], "PidsLimit": 50, "ReadonlyRootfs": True,
                           "RestartPolicy": {"Name": "on-failure", "MaximumRetryCount": 3}, "NetworkMode": "none",
                           "Privileged": False, "AutoRemove": False, "ShmSize": 64 << 20, "MemorySwappiness": None, "CapAdd": None,
                           "LogConfig": {"Type": "json-file", "Config": {}}}.items():
            with self.subTest(key):
                self.assertEqual(shown[key], value)
        self.assertIn("/proc/kcore", shown["MaskedPaths"])
        self.assertIn("/proc/sys", shown["ReadonlyPaths"])
        usual = self.node.get("/containers/web/json")["HostConfig"]
        self.assertEqual([usual[key] for key in ("Memory", "MemorySwap", "NanoCpus", "PidsLimit", "ReadonlyRootfs")],
                         [0, 0, 0, None, False])

    def test_inspect_shows_the_network_of_what_runs(self):
        shown = self.node.get("/containers/full/json")
        network = shown["NetworkSettings"]
        self.assertEqual((network["SandboxID"], network["SandboxKey"], network["IPAddress"], network["Networks"]),
                         (self.full, f"/proc/{shown['State']['Pid']}/ns/net", "", {}))
        self.assertEqual(network["Ports"], {"80/tcp": None})
        ended = self.node.get("/containers/ended/json")["NetworkSettings"]
        self.assertEqual((ended["SandboxID"], ended["SandboxKey"], ended["Ports"]), ("", "", {}))

    def test_inspect_with_sizes(self):
        size = self.node.get("/images/web:1/json")["Size"]
        shown = self.node.get("/containers/full/json?size=1")
        self.assertEqual((shown["SizeRw"], shown["SizeRootFs"]), (0, size))
        self.assertNotIn("SizeRw", self.node.get("/containers/full/json"))
        written = self.once("written", "sh", "-c", "head -c 1000 /dev/zero >/file")
        self.node.post("/containers/written/wait")
        shown = self.node.get(f"/containers/{written}/json?size=1")
        self.assertEqual((shown["SizeRw"], shown["SizeRootFs"]), (1000, size + 1000))
        [listed] = self.node.get("/containers/json?size=1&" + filters(name=["written"], status=["exited"]))
        self.assertEqual((listed["SizeRw"], listed["SizeRootFs"]), (1000, size + 1000))
        self.assertEqual(self.node.get("/containers/written/changes"), [{"Path": "/file", "Kind": 1}])
        self.assertIsNone(self.node.get("/containers/ended/changes"))

    # -- docker logs -----------------------------------------------------------------------------
    def logs(self, query, name="ended"):
        status, said = self.node.ask("GET", f"/containers/{name}/logs?{query}")
        self.assertEqual(status, 200)
        return frames(said or b"")

    def test_logs_by_stream(self):
        self.assertEqual(self.logs("stdout=1&stderr=1"), ('out\n{"a": 1}\n', "err\n"))
        self.assertEqual(self.logs("stdout=1"), ('out\n{"a": 1}\n', ""))
        self.assertEqual(self.logs("stderr=1"), ("", "err\n"))
        self.refuse("GET", "/containers/ended/logs", None, 400, "Bad parameters: you must choose at least one stream")
        self.refuse("GET", "/containers/nope/logs?stdout=1", None, 404, "No such container: nope")

    def test_logs_in_part(self):
        for tail, count in ((0, 0), (1, 1), (2, 2), (3, 3), (4, 3)):  # of both streams together
            self.assertEqual("".join(self.logs(f"stdout=1&stderr=1&tail={tail}")).count("\n"), count)
        for all_ in ("all", "-1", "x", "1000"):
            self.assertEqual(self.logs(f"stdout=1&tail={all_}")[0], 'out\n{"a": 1}\n')
        self.assertEqual(self.logs("stdout=1&since=4000000000"), ("", ""))
        self.assertEqual(self.logs("stdout=1&until=1000000000"), ("", ""))
        self.assertEqual(self.logs("stderr=1&since=1000000000&until=4000000000"), ("", "err\n"))
        for field in ("since", "until"):
            status, said = self.node.ask("GET", f"/containers/ended/logs?stdout=1&{field}=soon")
            self.assertEqual(status, 400)
            self.assertIn("soon", said["message"])

    def test_logs_with_times_and_details(self):
        self.assertRegex(self.logs("stderr=1&timestamps=1")[1], r"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z err\n$")
        self.assertEqual(self.logs("stderr=1&details=1")[1], "B=b,tag=T err\n")
        both = self.logs("stderr=1&timestamps=1&details=1")[1].split(" ")
        self.assertEqual(both[1:], ["B=b,tag=T", "err\n"])
        entry = json.loads(pathlib.Path(self.node.get("/containers/ended/json")["LogPath"]).read_text().splitlines()[0])
        first = self.logs("stdout=1&timestamps=1")[0].split(" ")[0]
        self.assertEqual(first[:19], entry["time"][:19])
        self.assertEqual(first[20:29], entry["time"][20:-1].ljust(9, "0"))

    def follow(self, name, query=""):
        connection = Connection(self.node.path)
        connection.request("GET", f"/containers/{name}/logs?stdout=1&follow=1{query}")
        self.addCleanup(connection.close)
        return connection.getresponse()

    def test_logs_are_followed_to_the_end(self):
        self.once("talker", "sh", "-c", "echo one; while ! test -e /tmp/go; do sleep 0.01; done; echo two")
        following = self.follow("talker")
        self.assertEqual(following.read(8 + 4)[8:], b"one\n")
        (pathlib.Path(self.node.get("/containers/talker/json")["GraphDriver"]["Data"]["MergedDir"]) / "tmp/go").touch()
        self.assertEqual(following.read()[8:], b"two\n")
        self.assertEqual(frames(self.follow("talker").read()), ("one\ntwo\n", ""))

    def test_logs_are_followed_until_a_moment(self):
        """That has passed: the answer has an end, though the container runs."""
        self.assertEqual(self.follow("full", "&until=1000000000").read(), b"")
        self.assertEqual(self.follow("full", "&until=0.01s").read(), b"")

    def test_logs_until_a_moment_to_come(self):
        """They end by themselves, though the container runs."""
        self.once("ticks", "sh", "-c", "echo tick; sleep 1000")
        self.assertEqual(frames(self.follow("ticks", f"&until={time.time() + 1:.6f}").read()), ("tick\n", ""))

    def test_logs_of_much_for_a_slow_reader(self):
        self.once("loud", "seq", "200000")
        following = self.follow("loud")
        self.node.post("/containers/loud/wait")
        self.assertEqual(frames(following.read())[0], "".join(f"{n}\n" for n in range(1, 200_001)))

    def test_logs_of_a_terminal_are_plain(self):
        self.once("tty", "sh", "-c", "echo hi; test -t 1 && echo yes", Tty=True)
        self.node.post("/containers/tty/wait")
        self.assertEqual(self.node.ask("GET", "/containers/tty/logs?stdout=1"), (200, b"hi\r\nyes\r\n"))

    # -- docker top, stats -----------------------------------------------------------------------
    def test_top(self):
        pid = self.node.get("/containers/full/json")["State"]["Pid"]
        self.node.group(self.full, "memory", cgroup__procs=f"{pid}\n")
        found = self.node.get("/containers/full/top")
        self.assertEqual(found["Titles"], ["UID", "PID", "PPID", "C", "STIME", "TTY", "TIME", "CMD"])
        self.assertEqual([(one[1], one[-1]) for one in found["Processes"]], [(str(pid), "sleep 1000")])
        self.assertEqual(self.node.get("/containers/full/top?ps_args=-eo%20pid,args"),
                         {"Titles": ["PID", "COMMAND"], "Processes": [[str(pid), "sleep 1000"]]})
        self.refuse("GET", "/containers/full/top?ps_args=-eo%20args", None, 400, "Couldn't find PID field in ps output")
        status, said = self.node.ask("GET", "/containers/full/top?ps_args=--odd")
        self.assertEqual(status, 500)
        self.assertIn("error running ps: ", said["message"])
        self.refuse("GET", "/containers/ended/top", None, 409, f"Container {self.ended} is not running")

    def test_top_of_long_commands(self):
        made = self.once("long", "sh", "-c", "sleep 1000; :", "x" * 20_000)
        self.node.group(made, "memory", cgroup__procs=f"{self.node.get('/containers/long/json')['State']['Pid']}\n")
        self.assertEqual([one[-1] for one in self.node.get("/containers/long/top")["Processes"]], [f"sh -c sleep 1000; : {'x' * 20_000}"])

    @staticmethod
    def machine_ns():
        """What all processors have done, idle or not: user to softirq of proc(5)."""
        ticks = pathlib.Path("/proc/stat").read_text().split()[1:8]
        return sum(map(int, ticks)) * (10**9 // os.sysconf("SC_CLK_TCK"))

    def test_stats(self):
        self.node.group(self.full, "memory", memory__usage_in_bytes="5000\n", memory__limit_in_bytes="67108864\n")
        self.node.group(self.full, "pids", pids__current="3\n")
        self.node.group(self.full, "cpuacct", cpuacct__usage="7000\n")
        self.node.group(self.full, "cpu", cpu__stat="nr_periods 5\nnr_throttled 2\nthrottled_time 1500\n")
        self.node.group(self.full, "blkio", blkio__throttle__io_service_bytes="8:0 Read 4096\n8:0 Write 0\nTotal 4096\n")
        before = self.machine_ns()
        found = self.node.get("/containers/full/stats?stream=0&one-shot=1")
        self.assertTrue(before <= found["cpu_stats"]["system_cpu_usage"] <= self.machine_ns())
        self.assertRegex(found["read"], TIME)
        self.assertEqual((found["preread"], found["precpu_stats"]["cpu_usage"]["total_usage"]), (NEVER, 0))
        self.assertEqual((found["name"], found["id"], found["networks"]), ("/full", self.full, {}))
        self.assertEqual((found["memory_stats"]["usage"], found["memory_stats"]["limit"], found["pids_stats"]["current"]),
                         (5000, 64 << 20, 3))
        self.assertEqual(found["cpu_stats"]["cpu_usage"]["total_usage"], 7000)
        self.assertEqual(found["cpu_stats"]["throttling_data"], {"periods": 5, "throttled_periods": 2, "throttled_time": 1500})
        self.assertEqual(found["blkio_stats"]["io_service_bytes_recursive"], [
            {"major": 8, "minor": 0, "op": "Read", "value": 4096}, {"major": 8, "minor": 0, "op": "Write", "value": 0}])
        connection = Connection(self.node.path)
        connection.request("GET", "/containers/full/stats")
        answer = connection.getresponse()
        first, second = (json.loads(answer.readline()) for _ in range(2))
        self.assertEqual((second["preread"], second["precpu_stats"]), (first["read"], first["cpu_stats"]))
        connection.close()

    def test_stats_of_one_that_has_ended(self):
        found = self.node.get("/containers/ended/stats?stream=0")
        self.assertEqual((found["read"], found["preread"], found["memory_stats"], found["pids_stats"]), (NEVER, NEVER, {}, {}))
        self.assertNotIn("networks", found)
        self.assertEqual(found["cpu_stats"], found["precpu_stats"])
        self.assertEqual(set(found["blkio_stats"].values()), {None})


if __name__ == "__main__":
    main()
