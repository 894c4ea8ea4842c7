#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The API takes back what it shows, and refuses at once what no node can run: round_trip_test.py FAIRLEADD

    one: manager, with a data plane.  two: worker, in one test.
"""
import io
import pathlib
import shutil
import signal
import sys
import tarfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import FOLDER, BoxTest, Node, eventually, frames, image, main, run  # noqa: E402

SECRET = {"SecretName": "key", "File": {"Name": "key", "UID": "1", "GID": "2", "Mode": 0o400}}


def volume(source, **options):
    return {"Mounts": [{"Type": "volume", "Source": source, "Target": "/v", "VolumeOptions": {"DriverConfig": {"Options": options}}}]}


def ports(count, **port):
    return {"EndpointSpec": {"Ports": [{"TargetPort": 1 + number, **port} for number in range(count)]}}


# Of ContainerSpec, of TaskTemplate and of the service; and a part of the refusal.
CANNOT_RUN = [
    ({"CapabilityAdd": ["NET_ADMN"]}, {}, {}, 'unknown capability: "NET_ADMN"'),
    ({"CapabilityDrop": ["x"]}, {}, {}, "invalid CapDrop"),
    ({"Sysctls": {"vm.max_map_count": "262144"}}, {}, {}, "vm.max_map_count"),
    ({"Ulimits": [{"Name": "files", "Soft": 1, "Hard": 1}]}, {}, {}, "invalid ulimit type: files"),
    ({"Ulimits": [{"Name": "nofile", "Soft": 2, "Hard": 1}]}, {}, {}, "2 > 1"),
    ({"Dir": "app"}, {}, {}, "absolute path"),
    ({"StopSignal": "SIGQUIET"}, {}, {}, "Invalid signal"),
    ({"StopSignal": "RTMIN+x"}, {}, {}, "Invalid signal"),
    ({"Healthcheck": {"Test": ["curl", "localhost"]}}, {}, {}, "Unknown healthcheck type"),
    ({"Hostname": "h" * 65}, {}, {}, "longer than 64"),
    ({"OomScoreAdj": 1 << 32}, {}, {}, "oom score adj"),
    ({"Env": ["=x"]}, {}, {}, "invalid environment variable"),
    ({"Labels": {"": "x"}}, {}, {}, "invalid label"),
    ({"Hosts": ["10.0.0.1 a\nb"]}, {}, {}, "not one line"),
    ({"Privileges": {"Seccomp": {"Mode": "custom", "Profile": "e30="}}}, {}, {}, "defaultAction"),
    ({"Mounts": [{"Type": "tmpfs", "Target": "/"}]}, {}, {}, "destination can't be '/'"),
    ({"Mounts": [{"Type": "tmpfs", "Target": "/t", "TmpfsOptions": {"SizeBytes": -1}}]}, {}, {}, "invalid size"),
    (volume("./data"), {}, {}, "use absolute path"),
    (volume("data", type="nfs"), {}, {}, 'missing required option: "device"'),
    ({}, {"Resources": {"Limits": {"MemoryBytes": 5 << 20}}}, {}, "6MB"),
    ({}, {"Resources": {"Limits": {"NanoCPUs": 5000000}}}, {}, "at least 0.01"),
    ({}, {"LogDriver": {"Name": "json-file", "Options": {"tag": "{{.Nmae}}"}}}, {}, "Nmae"),
    ({}, {"LogDriver": {"Name": "json-file", "Options": {"env-regex": "("}}}, {}, "regexp"),
    ({}, {"LogDriver": {"Name": "json-file", "Options": {"max-file": "3x"}}}, {}, "number of files"),
    ({}, {}, ports(1, Protocol="sctp", PublishMode="host"), "SCTP"),
    ({}, {}, ports(65, PublishMode="host"), "more than 64 ports"),
    ({}, {"Networks": [{"Target": "host"}]}, ports(1), "leave out --publish"),
    ({}, {"Networks": [{"Target": "host"}, {"Target": "app"}]}, {}, "another network"),
    ({"Sysctls": {"net.core.somaxconn": "9"}}, {"Networks": [{"Target": "host"}]}, {}, "set it on the nodes"),
    ({}, {}, {"Labels": {"fairlead.allow": "10.0.0.1 10.0.0.2"}}, "only a comma"),
]


def service(name, container=None, template=None, rest=None):
    return {"Name": name, "Mode": {"Replicated": {"Replicas": 0}}, **(rest or {}),
            "TaskTemplate": {"ContainerSpec": {"Image": "web:1", **(container or {})}, **(template or {})}}


class RoundTripTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        run("mount", "-t", "tmpfs", "tmpfs", "/var/lib")  # no Docker was here
        cls.node = Node(BoxTest.program, "one", mesh=True)
        cls.node.load(Cmd=["sleep", "1000"], ExposedPorts={"80/tcp": {}}, Volumes={"/of-image": {}})
        cls.node.init()
        cls.app = cls.network("app")
        cls.secret = cls.node.post("/secrets/create", {"Name": "key", "Data": "YQ==", "Labels": {"a": "b"}})["ID"]

    @classmethod
    def tearDownClass(cls):
        assert cls.node.stop() == 0, cls.node.said()

    @classmethod
    def network(cls, name, **rest):
        return cls.node.post("/networks/create", {"Name": name, "Driver": "overlay", "Attachable": True, **rest})["Id"]

    def once(self, name, *command, **body):
        self.addCleanup(self.node.ask, "DELETE", f"/containers/{name}?force=1")
        return self.node.run(name, *command, **body)

    def await_data_plane(self):
        """On a busy host it takes longer to load than a start waits for it."""
        self.node.run("probe", start=False, HostConfig={"NetworkMode": "default", "PublishAllPorts": True})
        eventually(lambda: self.node.ask("POST", "/containers/probe/start")[0] == 204, "ports can be published")
        self.node.ask("DELETE", "/containers/probe?force=1")

    def refusal(self, target, body, status=400):
        return self.node.post(target, body, status)["message"]

    def output(self, name):
        self.assertEqual(self.node.post(f"/containers/{name}/wait")["StatusCode"], 0)
        return frames(self.node.get(f"/containers/{name}/logs?stdout=1"))[0]

    # -- inspect, then create ----------------------------------------------------------------------
    def recreate(self, name, keep_old=False):
        """As Dozzle and Watchtower do it. Returns the new container's endpoints."""
        old = self.node.get(f"/containers/{name}/json")
        if keep_old:
            self.node.post(f"/containers/{name}/kill")
            self.node.post(f"/containers/{name}/rename?name={name}-old")
            self.addCleanup(self.node.ask, "DELETE", f"/containers/{name}-old")
        else:
            self.node.ask("DELETE", f"/containers/{name}?force=1")
        self.node.run(name, **old["Config"], HostConfig=old["HostConfig"],
                      NetworkingConfig={"EndpointsConfig": old["NetworkSettings"]["Networks"]})
        new = self.node.get(f"/containers/{name}/json")
        for part in ("Config", "HostConfig", "Path", "Args"):
            self.assertEqual(new[part], old[part], part)
        self.assertEqual(*(sorted(mount["Destination"] for mount in one["Mounts"]) for one in (new, old)))
        return new["NetworkSettings"]["Networks"]

    def test_container(self):
        self.await_data_plane()
        self.once("rich", StopTimeout=0, Env=["A=1"], Volumes={"/own": {}}, HostConfig={
            "NetworkMode": "default", "PortBindings": {"80/tcp": [{"HostPort": "8000"}]}, "Tmpfs": {"/t": "size=1.5m"},
            "Binds": [f"{FOLDER}/shared:/shared:ro", "named:/named"], "Mounts": [{"Type": "volume", "Source": "other", "Target": "/o"}],
            "Memory": 64 << 20, "CapAdd": ["NET_ADMIN"], "ExtraHosts": ["db:10.1.1.1"], "RestartPolicy": {"Name": "always"},
            "SecurityOpt": ["no-new-privileges"], "LogConfig": {"Type": "local", "Config": {"max-file": "2"}}})
        self.recreate("rich")
        self.assertEqual(self.node.get("/containers/rich/json")["Config"]["StopTimeout"], 0)
        self.once("terse", HostConfig={"NetworkMode": "bridge", "PortBindings": {"80/tcp": [{"HostPort": ""}]}, "Tmpfs": {"/t": ""}})
        self.recreate("terse")
        self.assertTrue(self.node.get("/containers/terse/json")["NetworkSettings"]["Ports"]["80/tcp"])
        for mode in ("none", "host"):
            self.once(mode, "sleep", "99", Entrypoint=[""], HostConfig={"NetworkMode": mode, "Binds": ["named:/named"]})
            self.recreate(mode)

    def test_container_on_an_overlay_network(self):
        self.once("free", HostConfig={"NetworkMode": "app"}, NetworkingConfig={"EndpointsConfig": {"app": {"Aliases": ["db"]}}})
        self.assertEqual(self.recreate("free", keep_old=True)["app"]["Aliases"], ["db"])
        address = self.node.get("/networks/app")["IPAM"]["Config"][0]["Subnet"].rpartition(".")[0] + ".99"
        self.once("fixed", HostConfig={"NetworkMode": self.app},
                  NetworkingConfig={"EndpointsConfig": {self.app: {"IPAMConfig": {"IPv4Address": address}}}})
        self.assertEqual(self.recreate("fixed")["app"]["IPAddress"], address)

    def test_objects_of_the_swarm(self):
        self.node.post("/configs/create", {"Name": "conf", "Data": "YQ==", "Templating": {"Name": "golang"}})
        self.node.post("/services/create", service(
            "rich", {"Secrets": [{**SECRET, "SecretID": self.secret}], "Hostname": "{{.Node.Hostname}}", "StopSignal": "RTMIN+3",
                     "Sysctls": {"net.core.somaxconn": "9"}, **volume("data-{{.Task.Slot}}")},
            {"Networks": [{"Target": "app", "Aliases": ["www"]}]}, {**ports(1), "Labels": {"fairlead.allow": " 10.0.0.1 , 10.0.0.2"}}))
        for target in ("/services/rich", "/services/rich?insertDefaults=true", "/secrets/key", "/configs/conf", "/nodes/one", "/swarm"):
            with self.subTest(target):
                spec = self.node.get(target)["Spec"]
                self.node.update(target.partition("?")[0], lambda now, spec=spec: now.update(spec))
                self.assertEqual(self.node.get(target)["Spec"], spec)
        for kind, name in (("services", "rich"), ("configs", "conf")):
            spec = self.node.get(f"/{kind}/{name}")["Spec"]
            self.node.ask("DELETE", f"/{kind}/{name}")
            self.node.post(f"/{kind}/create", spec, 201)
            self.assertEqual(self.node.get(f"/{kind}/{name}")["Spec"], spec)
        self.node.ask("DELETE", "/services/rich")

    def test_networks_and_volumes(self):
        self.network("rich", Internal=True, Labels={"a": "b"}, Options={"com.docker.network.driver.mtu": "1300"},
                     IPAM={"Config": [{"Subnet": "10.88.0.0/24", "IPRange": "10.88.0.128/25"}]})
        self.network("plain")
        self.node.post("/volumes/create", {"Name": "rich", "Labels": {"a": "b"}, "DriverOpts": {"type": "tmpfs", "device": "tmpfs"}})

        def shown(target):
            eventually(lambda: "volumes" in target or self.node.get(target)["IPAM"]["Config"], "it has a subnet")
            return {key: value for key, value in self.node.get(target).items() if key not in ("Id", "Created", "CreatedAt", "Status")}
        for target in ("/networks/rich", "/networks/plain", "/volumes/rich"):
            with self.subTest(target):
                before, whole = shown(target), self.node.get(target)
                self.assertEqual(self.node.ask("DELETE", target)[0], 204)
                self.node.post(target.rpartition("/")[0] + "/create", {**whole, "DriverOpts": whole["Options"]}, 201)
                self.assertEqual(shown(target), before)

    def test_image_with_an_empty_layer(self):
        layers = [image.layer(image.busybox_entries()), b""]
        image.save(FOLDER / "hollow.tar", [(["hollow:1"], image.config(layers), layers)])
        self.node.post("/images/load", (FOLDER / "hollow.tar").read_bytes())
        saved = self.node.get("/images/hollow:1/get")
        self.assertEqual(self.node.ask("DELETE", "/images/hollow:1")[0], 200)
        self.node.post("/images/load", saved)
        self.once("hollow", "echo", "runs", Image="hollow:1")
        self.assertEqual(self.output("hollow"), "runs\n")

    # -- what no node can run ----------------------------------------------------------------------
    def test_service_that_cannot_run(self):
        self.node.post("/services/create", service("good"))
        self.addCleanup(self.node.ask, "DELETE", "/services/good")
        named = {"Secrets": [{**SECRET, "SecretID": self.secret, "File": {"Name": "key", "UID": "www"}}]}
        for *parts, words in [*CANNOT_RUN, (named, {}, {}, "must be numbers")]:
            with self.subTest(words):
                self.addCleanup(self.node.ask, "DELETE", "/services/bad")
                self.assertIn(words, self.refusal("/services/create", service("bad", *parts)))
                self.assertIn(words, self.refusal("/services/good/update?version=1", service("good", *parts)))

    def test_port_that_no_node_forwards(self):
        self.addCleanup(self.node.ask, "DELETE", "/services/sctp")
        answer = self.node.post("/services/create", service("sctp", rest=ports(1, Protocol="sctp")))
        self.assertIn("port 1/sctp is not published", answer["Warnings"][0])

    def test_default_log_driver_that_cannot_run(self):
        swarm = self.node.get("/swarm")
        spec = {**swarm["Spec"], "TaskDefaults": {"LogDriver": {"Name": "gelf"}}}
        self.assertIn("gelf-address", self.refusal(f"/swarm/update?version={swarm['Version']['Index']}", spec))

    def test_port_of_a_range(self):
        self.await_data_plane()
        host = {"NetworkMode": "default", "PortBindings": {"80/tcp": [{"HostPort": "8100-8101"}]}}
        for port in ("8100", "8101"):
            self.once(f"at{port}", HostConfig=host)
            self.assertEqual(self.node.get(f"/containers/at{port}/json")["NetworkSettings"]["Ports"]["80/tcp"][0]["HostPort"], port)
        self.once("third", HostConfig=host, start=False)
        self.assertIn("all ports are allocated in the range 8100-8101", self.node.ask("POST", "/containers/third/start")[1]["message"])
        self.node.post("/containers/at8101/kill")
        eventually(lambda: self.node.ask("POST", "/containers/third/start")[0] == 204, "it gets the free port")

    # -- mounts ------------------------------------------------------------------------------------
    def test_dockers_directories(self):
        self.node.post("/volumes/create", {"Name": "seen"})
        self.once("agent", "ls", "/all/seen", HostConfig={"Binds": ["/var/lib/docker/volumes:/all"]})
        self.assertEqual(self.output("agent"), "_data\n")
        mounts = [{"Type": "bind", "Source": "/var/lib/docker/containers", "Target": "/logs"}]
        self.assertIn(f"logs in {self.node.folder}/state/",
                      self.refusal("/containers/create", {"Image": "web:1", "HostConfig": {"Mounts": mounts}}))
        pathlib.Path("/var/lib/docker/volumes/dockers").mkdir(parents=True)
        self.addCleanup(shutil.rmtree, "/var/lib/docker")
        self.once("beside", "ls", "/all", HostConfig={"Binds": ["/var/lib/docker/volumes:/all"]})
        self.assertEqual(self.output("beside"), "dockers\n")

    def test_created_before_a_reboot(self):
        self.node.post("/volumes/create", {"Name": "share", "DriverOpts": {"type": "tmpfs", "device": "tmpfs"}})
        self.once("later", "cat", "/share/file", start=False, HostConfig={"Binds": ["share:/share", f"{FOLDER}/gone:/gone"]})
        shown = self.node.get("/containers/later/json")
        self.node.stop()
        run("umount", shown["GraphDriver"]["Data"]["MergedDir"], shown["Mounts"][0]["Source"])
        for path in self.node.folder.glob(f"run/netns/{shown['Id']}"):
            run("umount", path)
            path.unlink()
        (FOLDER / "gone").rmdir()
        self.node.start()
        archive, entry = io.BytesIO(), tarfile.TarInfo("file")
        entry.size = 6
        with tarfile.open(fileobj=archive, mode="w") as tar:
            tar.addfile(entry, io.BytesIO(b"copied"))
        self.assertEqual(self.node.ask("PUT", "/containers/later/archive?path=/share", archive.getvalue())[0], 200)
        self.node.post("/containers/later/start", status=204)
        self.assertEqual(self.output("later"), "copied")
        eventually(lambda: self.node.ask("GET", "/swarm")[0] == 200, "it leads again")

    # -- a late refusal ----------------------------------------------------------------------------
    def test_start_on_a_network_that_was_just_removed(self):
        two = Node(BoxTest.program, "two", mesh=True)
        self.addCleanup(two.stop)
        two.load(Cmd=["sleep", "1000"])
        self.assertEqual(two.join(self.node)[0], 200)
        self.network("doomed")
        two.run("late", start=False, StopTimeout=0, HostConfig={"NetworkMode": "doomed", "RestartPolicy": {"Name": "always"}})
        two.stop()
        self.assertEqual(self.node.ask("DELETE", "/networks/doomed")[0], 204)
        self.node.process.send_signal(signal.SIGSTOP)
        try:
            two.start()
            two.post("/containers/late/start", status=204)
        finally:
            self.node.process.send_signal(signal.SIGCONT)
        eventually(lambda: two.get("/containers/late/json")["State"]["Status"] == "exited", "its node stops it")
        self.assertRegex(two.get("/containers/late/json")["State"]["Error"], "lost its network: network .* not found")


if __name__ == "__main__":
    main()
