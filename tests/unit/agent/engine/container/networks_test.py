#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
Containers on networks, of services and of a node's own, and what `docker ps`, `inspect` and `network inspect` show of
them: networks_test.py FAIRLEADD

    one: manager, worker.  two: worker.  Both with a data plane.
"""
import ipaddress
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import BoxTest, Node, eventually, filters, frames, main  # noqa: E402


class NetworksTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.one, cls.two = cls.nodes = [Node(BoxTest.program, name, mesh=True) for name in ("one", "two")]
        for node in cls.nodes:
            node.load(Cmd=["sleep", "1000"], ExposedPorts={"80/tcp": {}})
        cls.one.init()
        assert cls.two.join(cls.one)[0] == 200
        cls.app = cls.one.post("/networks/create", {"Name": "app", "Driver": "overlay", "Attachable": True,
                                                    "IPAM": {"Config": [{"Subnet": "10.77.0.0/24"}]}}, 201)["Id"]
        cls.one.post("/networks/create", {"Name": "closed", "Driver": "overlay"}, 201)
        cls.service = cls.one.post("/services/create", {
            "Name": "web", "Mode": {"Global": {}}, "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishedPort": 8000, "PublishMode": "host"}]},
            "TaskTemplate": {"ContainerSpec": {"Image": "web:1", "Args": ["sh", "-c", "echo hello; exec sleep 1000"]},
                             "Networks": [{"Target": "app"}], "RestartPolicy": {"Delay": 1000}}}, 201)["ID"]
        eventually(lambda: len(cls.tasks()) == 2, "both tasks run")

    @classmethod
    def tearDownClass(cls):
        for node in cls.nodes:
            assert node.stop() == 0, node.said()

    @classmethod
    def tasks(cls):
        """By node ID."""
        return {task["NodeID"]: task for task in cls.one.get("/tasks") if task["Status"]["State"] == "running"}

    def refuse(self, node, method, target, body, status, message):
        self.assertEqual(node.ask(method, target, body), (status, {"message": message}))

    def run_own(self, node, name, *command, **body):
        made = node.run(name, *command, **body)
        self.addCleanup(node.ask, "DELETE", f"/containers/{made}?force=1")
        return made

    def ps(self, node, **terms):
        return [one["Names"][0][1:] for one in node.get(f"/containers/json?{filters(**terms)}")]

    def test_container_of_a_service(self):
        task = self.tasks()[self.two.swarm()["NodeID"]]
        [shown] = self.two.get("/containers/json?" + filters(name=["^web"]))
        name, address = f"web.{task['NodeID']}.{task['ID']}", task["NetworksAttachments"][0]["Addresses"][0].split("/")[0]
        self.assertEqual((shown["Id"], shown["Names"]), (task["Status"]["ContainerStatus"]["ContainerID"], [f"/{name}"]))
        self.assertEqual(shown["Labels"]["com.docker.swarm.task.id"], task["ID"])
        self.assertEqual(shown["Ports"], [{"IP": "0.0.0.0", "PrivatePort": 80, "PublicPort": 8000, "Type": "tcp"}])
        network = shown["NetworkSettings"]["Networks"]["app"]
        self.assertEqual((network["NetworkID"], network["IPAddress"], network["IPPrefixLen"], network["Gateway"], network["EndpointID"]),
                         (self.app, address, 24, "10.77.0.1", shown["Id"]))
        self.assertEqual(network["MacAddress"], "02:42:" + ipaddress.ip_address(address).packed.hex(":"))
        settings = self.two.get(f"/containers/{name}/json")["NetworkSettings"]
        self.assertEqual((settings["IPAddress"], settings["MacAddress"], settings["Gateway"], settings["IPPrefixLen"]),
                         (address, network["MacAddress"], "10.77.0.1", 24))
        self.assertEqual(settings["Ports"], {"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8000"}]})
        for terms, found in (({"is-task": ["true"]}, [name]), ({"is-task": ["false"]}, []), ({"publish": ["8000"]}, [name]),
                             ({"publish": ["7999-8000/tcp"]}, [name]), ({"publish": ["8001"]}, []), ({"publish": ["8000/udp"]}, []),
                             ({"network": ["app"]}, [name]), ({"network": [self.app[:9]]}, [name]), ({"network": ["bridge"]}, []),
                             ({"expose": ["80"]}, [name])):
            with self.subTest(terms):
                self.assertEqual(self.ps(self.two, **terms), found)

    def test_logs_of_a_service_from_both_nodes(self):
        status, said = self.one.ask("GET", "/services/web/logs?stdout=1&details=1")
        lines = frames(said)[0].splitlines()
        self.assertEqual((status, {line.split(" ")[1] for line in lines}), (200, {"hello"}))
        self.assertEqual({line.split(",")[0].split("=")[1] for line in lines}, {node.swarm()["NodeID"] for node in self.nodes})

    def test_logs_of_a_service_that_says_much(self):
        """Its node waits for whoever reads them at the other."""
        self.one.post("/services/create", {"Name": "loud", "TaskTemplate": {
            "ContainerSpec": {"Image": "web:1", "Args": ["sh", "-c", "seq 200000; exec sleep 1000"]},
            "Placement": {"Constraints": ["node.hostname==two"]}}}, 201)
        self.addCleanup(self.one.ask, "DELETE", "/services/loud")
        eventually(lambda: (found := self.two.get("/containers/json?" + filters(name=["^loud"]))) and
                   b"200000\n" in (self.two.ask("GET", f"/containers/{found[0]['Id']}/logs?stdout=1&tail=1")[1] or b""), "all of it")
        status, said = self.one.ask("GET", "/services/loud/logs?stdout=1")
        self.assertEqual((status, frames(said)[0]), (200, "".join(f"{n}\n" for n in range(1, 200_001))))

    def test_a_published_port_is_given_up_before_its_task(self):
        """The task is told to end when all nodes send it no more."""
        self.one.post("/services/create", {
            "Name": "mesh", "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishedPort": 8001}]},
            "TaskTemplate": {"ContainerSpec": {"Image": "web:1"}, "Placement": {"Constraints": ["node.hostname==two"]}}}, 201)
        eventually(lambda: self.ps(self.two, name=["^mesh"]), "it runs")
        self.assertEqual(self.one.ask("DELETE", "/services/mesh")[0], 200)
        eventually(lambda: not self.ps(self.two, name=["^mesh"]), "it has ended")

    def test_its_service_has_another_in_its_place(self):
        [before] = self.two.get("/containers/json?" + filters(name=["^web"]))
        self.assertEqual(self.two.ask("POST", f"/containers/{before['Id']}/restart?t=0"), (204, None))
        eventually(lambda: (now := self.two.get("/containers/json?" + filters(name=["^web"]))) and now[0]["Id"] != before["Id"], "another")
        self.refuse(self.two, "POST", f"/containers/{before['Id']}/restart", None, 409,
                    f"Cannot restart container {before['Id']}: its service starts another in its place")
        self.refuse(self.two, "POST", f"/containers/{before['Id']}/start", None, 409,
                    f"container {before['Id']} belongs to a service, which starts another in its place")
        ended = self.two.get(f"/containers/{before['Id']}/json")["NetworkSettings"]
        self.assertEqual((ended["Networks"]["app"]["IPAddress"], ended["Networks"]["app"]["EndpointID"], ended["Ports"]), ("", "", {}))
        eventually(lambda: len(self.tasks()) == 2, "both tasks run")

    def test_own_container_on_a_network_of_the_swarm(self):
        endpoint = {"Aliases": ["other"], "IPAMConfig": {"IPv4Address": "10.77.0.200"}}
        made = self.run_own(self.two, "solo", HostConfig={"NetworkMode": "app"}, NetworkingConfig={"EndpointsConfig": {"app": endpoint}})
        shown = self.two.get("/containers/solo/json")
        self.assertEqual(shown["NetworkSettings"]["Networks"]["app"]["IPAddress"], "10.77.0.200")
        self.assertEqual(shown["HostConfig"]["NetworkMode"], "app")
        on = self.two.get("/networks/app")["Containers"]
        self.assertEqual((on[made]["Name"], on[made]["IPv4Address"]), ("solo", "10.77.0.200/24"))
        status, said = self.two.ask("POST", "/containers/create?name=same", {
            "Image": "web:1", "HostConfig": {"NetworkMode": "app"}, "NetworkingConfig": {"EndpointsConfig": {"app": endpoint}}})
        self.assertGreaterEqual(status, 400, said)

        def lookup(name):
            made = self.one.post("/containers/asks/exec", {"AttachStdout": True, "Cmd": ["nslookup", name]}, 201)["Id"]
            return frames(self.one.ask("POST", f"/exec/{made}/start", {})[1])[0]
        self.run_own(self.one, "asks", HostConfig={"NetworkMode": "app"})
        for name in ("solo", "other"):
            eventually(lambda n=name: "10.77.0.200" in lookup(n), f"{name} is found from the other node")
        self.two.post("/containers/solo/rename?name=renamed")
        eventually(lambda: "10.77.0.200" in lookup("renamed"), "it is found by its new name")
        self.two.stop()
        self.two.start()
        self.assertEqual(self.two.get("/containers/renamed/json")["NetworkSettings"]["Networks"]["app"]["IPAddress"], "10.77.0.200")
        self.two.post("/containers/renamed/kill")
        eventually(lambda: "10.77.0.200" not in lookup("renamed"), "one that has ended is not found")
        self.assertEqual(self.two.ask("POST", "/containers/renamed/start"), (204, None))
        eventually(lambda: "10.77.0.200" in lookup("renamed"), "it is back at its address")

    def test_networks_that_own_containers_may_not_use(self):
        for name, status, says in (("closed", 403, "closed"), ("nosuch", 400, "nosuch")):
            got, said = self.two.ask("POST", "/containers/create", {"Image": "web:1", "HostConfig": {"NetworkMode": name}})
            self.assertEqual(got, status, said)
            self.assertIn(says, said["message"])

    def test_own_container_on_the_bridge(self):
        made = self.run_own(self.one, "bridged", HostConfig={"NetworkMode": "bridge", "PortBindings": {"80/tcp": [{"HostPort": "8080"}]}})
        shown = self.one.get("/containers/bridged/json")["NetworkSettings"]
        self.assertEqual(shown["Ports"], {"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8080"}]})
        self.assertIn(ipaddress.ip_address(shown["IPAddress"]), ipaddress.ip_network("172.17.0.0/16"))
        carried = self.one.get("/containers/bridged/stats?stream=0&one-shot=1")["networks"]["eth0"]
        self.assertEqual(sorted(carried), sorted(f"{way}_{what}" for way in ("rx", "tx") for what in ("bytes", "dropped", "errors", "packets")))
        bridge = self.one.get("/networks/bridge")
        self.assertEqual((list(bridge["Containers"]), bridge["Containers"][made]["Name"], bridge["Containers"][made]["IPv4Address"]),
                         ([made], "bridged", f"{shown['IPAddress']}/16"))
        self.assertEqual(shown["Networks"]["bridge"]["NetworkID"], bridge["Id"])
        ways_out = self.one.get("/networks/docker_gwbridge")["Containers"]
        [task] = [one["Id"] for one in self.one.get("/containers/json?" + filters(name=["^web"]))]
        self.assertEqual(ways_out[task]["Name"], f"gateway_{task[:12]}")
        self.assertNotIn(made, ways_out)


if __name__ == "__main__":
    main()
