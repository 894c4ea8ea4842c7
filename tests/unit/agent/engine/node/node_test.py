#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""docker volume, info, system df, builder prune: node_test.py FAIRLEADD."""
import os
import pathlib
import platform
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import BoxTest, Events, eventually, filters, main  # noqa: E402

ANONYMOUS = "com.docker.volume.anonymous"


class VolumesTest(BoxTest):
    def create(self, name=None, **more):
        made = self.node.post("/volumes/create", {**({"Name": name} if name else {}), **more}, 201)
        self.addCleanup(self.node.ask, "DELETE", f"/volumes/{made['Name']}?force=1")
        return made

    def names(self, **terms):
        found = self.node.get("/volumes?" + filters(**terms))
        self.assertIsNone(found["Warnings"])
        return sorted(one["Name"] for one in found["Volumes"])

    def test_create_inspect_rm(self):
        events = self.events()
        made = self.create("india", Driver="local", Labels={"a": "1"})
        self.assertRegex(made.pop("CreatedAt"), r"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ$")
        self.assertEqual(made, {"Name": "india", "Driver": "local", "Scope": "local", "Labels": {"a": "1"}, "Options": None,
                                "Mountpoint": f"{self.node.folder}/state/volumes/india/_data"})
        self.assertEqual(self.node.get("/volumes/india")["Labels"], {"a": "1"})
        self.assertEqual(self.node.ask("DELETE", "/volumes/india"), (204, None))
        self.assertEqual(events.until("volume", "destroy"), [("volume", action, {"ID": "india", "driver": "local"})
                                                             for action in ("create", "destroy")])
        self.refuse("GET", "/volumes/india", None, 404, "get india: no such volume")
        self.refuse("DELETE", "/volumes/india", None, 404, "get india: no such volume")
        self.assertEqual(self.node.ask("DELETE", "/volumes/india?force=1"), (204, None))

    def test_one_without_a_name_is_marked(self):
        made = self.create(Labels={"x": "1"})
        self.assertRegex(made["Name"], "^[0-9a-f]{64}$")
        self.assertEqual(made["Labels"], {"x": "1", ANONYMOUS: ""})
        self.assertEqual(self.create(Labels=None)["Labels"], {ANONYMOUS: ""})
        self.assertIsNone(self.create("named")["Labels"])

    def test_create_refuses(self):
        for body, status, says in (
                ({"Name": 5}, 400, "invalid JSON: Name is of the wrong type"),
                ({"Driver": 5}, 400, "invalid JSON: Driver is of the wrong type"),
                ({"Labels": {"a": 1}}, 400, "invalid JSON: Labels is of the wrong type"),
                ({"Labels": "a"}, 400, "invalid JSON: Labels is of the wrong type"),
                ({"DriverOpts": ["a"]}, 400, "invalid JSON: DriverOpts is of the wrong type"),
                (["a"], 400, "invalid JSON: volume is of the wrong type"),
                ({"Name": "vo", "Driver": "odd"}, 404, 'create vo: error looking up volume plugin odd: plugin "odd" not found'),
                ({"Name": "a"}, 400, "create a: volume name is too short, names should be at least two alphanumeric characters"),
                ({"Name": "vo", "DriverOpts": {"odd": "1"}}, 400, 'create vo: invalid option: "odd"')):
            with self.subTest(body):
                status_, said = self.node.ask("POST", "/volumes/create", body)
                self.assertEqual((status_, said["message"]), (status, says))
        self.assertEqual(self.node.ask("POST", "/volumes/create", b"{")[0], 400)

    def test_list(self):
        self.create("front", Labels={"tier": "front"})
        self.create("back", Labels={"tier": "back"})
        self.once("user", start=False, HostConfig={"Binds": ["back:/v"]})
        for terms, found in (({}, ["back", "front"]), ({"name": ["ont"]}, ["front"]), ({"label": ["tier"]}, ["back", "front"]),
                             ({"label": ["tier=back"]}, ["back"]), ({"driver": ["local"]}, ["back", "front"]), ({"driver": ["x"]}, []),
                             ({"dangling": ["true"]}, ["front"]), ({"dangling": ["false"]}, ["back"]),
                             ({"dangling": ["true"], "name": ["back"]}, [])):
            with self.subTest(terms):
                self.assertEqual(self.names(**terms), found)
        self.refuse("GET", "/volumes?" + filters(odd=["1"]), None, 400, "Invalid filter 'odd'")
        self.assertEqual(self.node.ask("GET", "/volumes?" + filters(dangling=["odd"]))[0], 400)

    def test_one_in_use_stays(self):
        self.create("used")
        users = [self.once(f"user{n}", start=False, HostConfig={"Binds": ["used:/v", "used:/w"]}) for n in (1, 2)]
        self.refuse("DELETE", "/volumes/used", None, 409, f"remove used: volume is in use - [{', '.join(users)}]")

    def prune(self, version="", **terms):
        return self.node.post(f"{version}/volumes/prune?" + filters(**terms), status=200)

    def test_prune(self):
        anonymous = self.create(Labels={"a": "1"})
        other = self.create(Labels={"a": "2"})["Name"]
        self.create("named", Labels={"a": "1"})
        self.create("kept", Labels={"a": "1"})
        self.once("keeper", start=False, HostConfig={"Binds": ["kept:/v"]})
        pathlib.Path(anonymous["Mountpoint"], "file").write_bytes(bytes(700))
        events = self.events()
        self.assertEqual(self.prune(label=["a=3"]), {"VolumesDeleted": [], "SpaceReclaimed": 0})
        self.assertEqual(self.prune(**{"label!": ["a"]})["VolumesDeleted"], [])
        self.assertEqual(self.prune(**{"label!": ["a=2"]}), {"VolumesDeleted": [anonymous["Name"]], "SpaceReclaimed": 700})
        told = events.until("volume", "destroy")
        self.assertEqual(told[-1][2]["ID"], anonymous["Name"])
        self.assertEqual(events.until("volume", "prune")[-1][2], {"ID": "", "reclaimed": "700"})
        self.assertEqual(self.prune()["VolumesDeleted"], [other])
        self.assertEqual(self.prune(all=["true"])["VolumesDeleted"], ["named"])
        self.assertEqual(self.names(), ["kept"])
        self.assertEqual(self.node.ask("POST", "/volumes/prune?" + filters(all=["odd"]))[0], 400)
        self.refuse("POST", "/volumes/prune?" + filters(odd=["1"]), None, 400, "Invalid filter 'odd'")

    def test_clients_before_1_42_prune_named_ones_too(self):
        self.create("named")
        self.assertEqual(self.prune("/v1.41")["VolumesDeleted"], ["named"])


class InfoTest(BoxTest):
    flags = ("--label", "zone=a", "--label", "b", "--insecure-registry", "10.1.2.3/8", "--insecure-registry", "hub:5000")

    def test_info_of_the_machine(self):
        found = self.node.get("/info")
        release = pathlib.Path("/etc/os-release").read_text()
        self.assertIn(f'PRETTY_NAME="{found["OperatingSystem"]}"\n', release)
        self.assertIn(f'VERSION_ID="{found["OSVersion"]}"\n', release)
        self.assertEqual((found["Name"], found["NCPU"], found["KernelVersion"], found["Architecture"], found["OSType"]),
                         (self.node.name, os.cpu_count(), platform.release(), platform.machine(), "linux"))
        self.assertEqual(found["MemTotal"] // 1024, int(pathlib.Path("/proc/meminfo").read_text().split()[1]))
        self.assertRegex(found["ID"], "^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$")
        self.assertRegex(found["SystemTime"], r"^20\d\d-\d\d-\d\dT")

    def test_info_of_the_daemon(self):
        found = self.node.get("/info")
        for key, value in {"Driver": "overlay2", "DriverStatus": [], "CgroupVersion": "1", "CgroupDriver": "cgroupfs",
                           "DockerRootDir": f"{self.node.folder}/state", "Labels": ["zone=a", "b"], "DefaultRuntime": "crun",
                           "LiveRestoreEnabled": True, "MemoryLimit": True, "IPv4Forwarding": True, "Debug": False,
                           "SecurityOptions": ["name=seccomp,profile=default"], "NEventsListener": 0, "HttpProxy": "", "NoProxy": "no.where",
                           "Images": 1}.items():
            with self.subTest(key):
                self.assertEqual(found[key], value)
        self.assertEqual(found["RegistryConfig"]["InsecureRegistryCIDRs"], ["::1/128", "127.0.0.0/8", "10.0.0.0/8"])
        self.assertEqual({name: (one["Secure"], one["Official"]) for name, one in found["RegistryConfig"]["IndexConfigs"].items()},
                         {"hub:5000": (False, False), "docker.io": (True, True)})
        self.assertEqual(found["Swarm"]["LocalNodeState"], "inactive")
        self.assertGreater(found["NFd"], 3)
        self.assertEqual(found["NGoroutines"], len(os.listdir(f"/proc/{self.node.process.pid}/task")))

    def test_info_counts_containers_and_listeners(self):
        self.once("runs", "sleep", "1000")
        self.once("made", start=False)
        self.once("over", "true")
        self.node.post("/containers/over/wait")
        events = Events(self.node)
        found = self.node.get("/info")
        events.close()
        self.assertEqual([found[key] for key in ("Containers", "ContainersRunning", "ContainersPaused", "ContainersStopped",
                                                 "NEventsListener")], [3, 1, 0, 2, 1])


class DiskTest(BoxTest):
    def df(self, version="", query=""):
        return self.node.get(f"{version}/system/df?{query}")

    def setUp(self):
        self.node.post("/volumes/create", {"Name": "used"})
        self.node.post("/volumes/create", {"Name": "idle"})
        for name, size in (("used", 50), ("idle", 7)):
            (self.node.folder / "state/volumes" / name / "_data/file").write_bytes(bytes(size))
            self.addCleanup(self.node.ask, "DELETE", f"/volumes/{name}")
        self.runs = self.once("runs", "sh", "-c", "head -c 300 /dev/zero >/f; sleep 1000", HostConfig={"Binds": ["used:/v"]})
        self.over = self.once("over", "sh", "-c", "head -c 20 /dev/zero >/f")
        self.node.post("/containers/over/wait")
        eventually(lambda: self.node.get("/containers/runs/json?size=1")["SizeRw"] == 300, "the file")

    def test_what_clients_up_to_1_51_add_up(self):
        size = self.node.get("/images/web:1/json")["Size"]
        found = self.df("/v1.41")
        self.assertEqual(found["LayersSize"], size)
        self.assertEqual([(one["RepoTags"], one["Containers"], one["Size"]) for one in found["Images"]], [(["web:1"], 2, size)])
        self.assertEqual({one["Names"][0]: one["SizeRw"] for one in found["Containers"]}, {"/runs": 300, "/over": 20})
        self.assertEqual({one["Name"]: one["UsageData"] for one in found["Volumes"]},
                         {"used": {"RefCount": 1, "Size": 50}, "idle": {"RefCount": 0, "Size": 7}})
        self.assertEqual((found["BuildCache"], found["BuilderSize"]), (None, 0))

    def test_sums_for_newer_clients(self):
        size = self.node.get("/images/web:1/json")["Size"]
        found = self.df(query="verbose=0")
        self.assertEqual({key: tuple(found[key].get(part) for part in ("ActiveCount", "TotalCount", "Reclaimable", "TotalSize"))
                          for key in ("ContainerUsage", "ImageUsage", "VolumeUsage", "BuildCacheUsage")},
                         {"ContainerUsage": (1, 2, 20, 320), "ImageUsage": (1, 1, 0, size), "VolumeUsage": (1, 2, 7, 57),
                          "BuildCacheUsage": (0, 0, 0, 0)})
        for key in ("Containers", "Images", "Volumes", "BuildCache", "LayersSize"):
            self.assertNotIn(key, found)
        self.assertNotIn("Items", found["ImageUsage"])
        verbose = self.df(query="verbose=1")
        self.assertEqual({one["Name"] for one in verbose["VolumeUsage"]["Items"]}, {"used", "idle"})
        self.assertNotIn("Volumes", verbose)

    def test_one_type_alone(self):
        found = self.df("/v1.42", "type=volume")
        self.assertEqual({one["Name"] for one in found["Volumes"]}, {"used", "idle"})
        for key in ("Containers", "Images", "BuildCache", "LayersSize", "ImageUsage"):
            self.assertNotIn(key, found)
        both = self.df("/v1.42", "type=container&type=image")
        self.assertEqual((len(both["Containers"]), len(both["Images"]), "Volumes" in both), (2, 1, False))
        self.refuse("GET", "/v1.42/system/df?type=odd", None, 400, "unknown object type: odd")
        self.assertEqual(len(self.df("/v1.41", "type=odd")["Volumes"]), 2)  # it did not know them

    def test_nothing_is_built(self):
        self.assertEqual(self.node.post("/build/prune"), {"CachesDeleted": None, "SpaceReclaimed": 0})


if __name__ == "__main__":
    os.environ |= {"NO_PROXY": "", "no_proxy": "no.where"}
    for name in ("HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy"):
        os.environ.pop(name, None)
    main()
