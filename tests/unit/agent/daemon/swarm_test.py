#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""The ways of a node between no swarm, worker, manager and locked, and what of them lasts: swarm_test.py FAIRLEADD."""
import json
import pathlib
import signal
import sys
import threading
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from box import BoxTest, Node, eventually, main  # noqa: E402

ALREADY = ('This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.')
ABSENT = "10.9.0.99:2377"


class SwarmTest(unittest.TestCase):
    """Three nodes, in no swarm before each test and after it."""
    @classmethod
    def setUpClass(cls):
        cls.one, cls.two, cls.three = cls.nodes = [
            Node(BoxTest.program, name, "--label", f"name={name}", "--label", "flag", "--node-generic-resource", "ssd=4",
                 "--node-generic-resource", "gpu=A", "--node-generic-resource", "gpu=B") for name in ("one", "two", "three")]

    @classmethod
    def tearDownClass(cls):
        for node in cls.nodes:
            assert node.stop() == 0, node.said()

    def tearDown(self):
        for node in reversed(self.nodes):
            if node.swarm()["LocalNodeState"] != "inactive":
                node.post("/swarm/leave?force=1")

    def refuse(self, node, method, target, body, status, message):
        self.assertEqual(node.ask(method, target, body), (status, {"message": message}))

    def joined(self, node, manager, role="Worker", **body):
        status, said = node.join(manager, role, **body)
        self.assertEqual(status, 200, said)

    def of(self, manager, node):
        """What a manager knows of a node."""
        return manager.get(f"/nodes/{node.swarm()['NodeID']}")

    def ready(self, manager, *nodes):
        eventually(lambda: all(self.of(manager, node)["Status"]["State"] == "ready" for node in nodes), "they are ready")

    # -- init ------------------------------------------------------------------------------------
    def test_init(self):
        made = self.one.init()
        self.assertEqual({key: value for key, value in self.one.swarm().items() if key != "Cluster"}, {
            "NodeID": made, "NodeAddr": "10.9.0.1", "LocalNodeState": "active", "ControlAvailable": True, "Error": "", "Nodes": 1, "Managers": 1,
            "RemoteManagers": [{"NodeID": made, "Addr": "10.9.0.1:2377"}]})
        self.assertRegex(self.one.get("/networks/bridge")["Created"], "^20")
        self.assertRegex(self.one.get("/networks/docker_gwbridge")["Created"], "^20")
        self.refuse(self.one, "POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377"}, 503, ALREADY)
        self.refuse(self.one, "POST", "/swarm/join", {"ListenAddr": "0.0.0.0:2377", "RemoteAddrs": [ABSENT], "JoinToken": "x"}, 503, ALREADY)

    def test_init_refuses_addresses(self):
        status, said = self.one.ask("POST", "/swarm/init", {"ListenAddr": "odd0"})
        self.assertEqual(status, 400)
        self.assertIn("listen address must be an IP address or network interface", said["message"])
        self.assertEqual(self.one.swarm()["LocalNodeState"], "inactive")

    def test_init_with_other_addresses(self):
        self.one.init(ListenAddr="10.9.0.1:4000", AdvertiseAddr="out0:4000", DataPathAddr="10.9.0.1")
        self.assertEqual(self.one.swarm()["RemoteManagers"][0]["Addr"], "10.9.0.1:4000")
        status, said = self.two.ask("POST", "/swarm/join", {
            "ListenAddr": "0.0.0.0:2377", "RemoteAddrs": ["10.9.0.1:4000"], "JoinToken": self.one.get("/swarm")["JoinTokens"]["Worker"]})
        self.assertEqual(status, 200, said)

    def test_init_on_a_machine_whose_address_is_translated(self):
        """Others know it by one that is not its own; it reaches itself by loopback, and that is nothing to speak of."""
        since = len(self.one.said())
        made = self.one.init(AdvertiseAddr="10.9.0.77")
        eventually(lambda: self.one.get(f"/nodes/{made}")["Status"]["State"] == "ready", "it is ready")
        self.assertEqual(self.one.swarm()["RemoteManagers"], [{"NodeID": made, "Addr": "10.9.0.77:2377"}])
        self.assertNotIn("none of its own addresses", self.one.said()[since:])

    def test_services_that_no_node_could_run(self):
        """They are tried out before they are stored."""
        self.one.init()
        invalid = "rpc error: code = InvalidArgument desc = "
        for container, task, words in (
                ({"Env": ["A=1", "B={{.Nope}}"]}, {}, 'expanding env failed: expanding env "B={{.Nope}}": '),
                ({"Hostname": "{{.Nope}}"}, {}, "expanding hostname failed: "),
                ({"Mounts": [{"Type": "volume", "Source": "{{.Nope}}", "Target": "/a"}]}, {},
                 'expanding mounts failed: expanding mount source "{{.Nope}}": '),
                ({"Mounts": [{"Type": "volume", "Source": "v", "Target": "/{{.Nope}}"}]}, {},
                 'expanding mounts failed: expanding mount target "/{{.Nope}}": '),
                ({}, {"LogDriver": {"Name": "odd"}}, "odd")):
            with self.subTest(words):
                status, said = self.one.ask("POST", "/services/create", {
                    "Name": "web", "TaskTemplate": {"ContainerSpec": {"Image": "web:1", **container}, **task}})
                self.assertEqual(status, 400, said)
                self.assertIn(words, said["message"].removeprefix(invalid))
        good = {"Image": "web:1", "Hostname": "{{.Node.Hostname}}-{{.Task.Slot}}", "Env": ["A={{.Service.Name}}"],
                "Mounts": [{"Type": "volume", "Source": "{{.Task.Name}}", "Target": "/{{.Node.ID}}"}]}
        self.one.post("/services/create", {"Name": "web", "Mode": {"Replicated": {"Replicas": 0}}, "TaskTemplate": {"ContainerSpec": good}}, 201)

    # -- join ------------------------------------------------------------------------------------
    def test_join_as_a_worker(self):
        first = self.one.init()
        self.joined(self.two, self.one)
        shown = self.two.swarm()
        self.assertEqual((shown["LocalNodeState"], shown["ControlAvailable"], shown["NodeAddr"], shown["RemoteManagers"]),
                         ("active", False, "10.9.0.2", [{"NodeID": first, "Addr": "10.9.0.1:2377"}]))
        known = self.of(self.one, self.two)
        self.assertEqual((known["Description"]["Hostname"], known["Spec"]["Role"], known["Status"]["Addr"]), ("two", "worker", "10.9.0.2"))
        self.assertEqual(known["Description"]["Engine"]["Labels"], {"name": "two", "flag": ""})
        self.assertEqual(known["Description"]["Resources"]["GenericResources"], [
            {"DiscreteResourceSpec": {"Kind": "ssd", "Value": 4}}, {"NamedResourceSpec": {"Kind": "gpu", "Value": "A"}},
            {"NamedResourceSpec": {"Kind": "gpu", "Value": "B"}}])
        self.assertEqual(known["Description"]["TLSInfo"]["TrustRoot"], self.one.get("/swarm")["TLSInfo"]["TrustRoot"])
        self.assertEqual(self.two.ask("GET", "/nodes")[0], 503)

    def test_join_a_manager_by_its_name(self):
        self.one.init()
        self.joined(self.two, self.one, RemoteAddrs=["first.example"] * 17)  # of /etc/hosts; the port is the usual one; 16 are noted
        self.assertEqual(self.two.swarm()["NodeAddr"], "10.9.0.2")

    def test_join_refuses(self):
        self.one.init()
        body = {"ListenAddr": "0.0.0.0:2377", "JoinToken": self.one.get("/swarm")["JoinTokens"]["Worker"]}
        self.refuse(self.two, "POST", "/swarm/join", {**body, "RemoteAddrs": []}, 400, "at least 1 RemoteAddr is required to join")
        for more in ({"JoinToken": "odd"}, {"AdvertiseAddr": "odd0"}):
            status, said = self.two.ask("POST", "/swarm/join", {**body, "RemoteAddrs": ["10.9.0.1:2377"], **more})
            self.assertEqual((status, self.two.swarm()["LocalNodeState"]), (400, "inactive"), said)
        old = self.one.get("/swarm")["JoinTokens"]["Worker"]
        self.one.update("/swarm", lambda spec: None, "&rotateWorkerToken=true")
        self.assertNotEqual(self.one.get("/swarm")["JoinTokens"]["Worker"], old)
        status, said = self.two.ask("POST", "/swarm/join", {**body, "RemoteAddrs": ["10.9.0.1:2377"], "JoinToken": old})
        self.assertNotEqual(status, 200)
        self.joined(self.two, self.one)

    def test_join_that_is_given_up(self):
        """Nobody is there: meanwhile the node can be asked, and the way back is `leave`."""
        answers = []
        body = {"ListenAddr": "0.0.0.0:2377", "RemoteAddrs": [ABSENT], "JoinToken": "SWMTKN-1-" + "0" * 50 + "-" + "0" * 25}
        waiting = threading.Thread(target=lambda: answers.append(self.two.ask("POST", "/swarm/join", body)))
        waiting.start()
        eventually(lambda: self.two.swarm()["LocalNodeState"] == "pending" or answers, "it is joining")
        self.assertEqual(answers, [])
        self.refuse(self.two, "POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377"}, 503, ALREADY)
        self.assertEqual(self.two.ask("POST", "/swarm/leave"), (200, None))
        waiting.join()
        self.assertEqual(answers, [(503, {"message": "This node left the swarm before it had joined."})])
        self.assertEqual(self.two.swarm()["LocalNodeState"], "inactive")

    # -- leave -----------------------------------------------------------------------------------
    def test_leave(self):
        self.refuse(self.one, "POST", "/swarm/leave", None, 503, "This node is not part of a swarm")
        self.one.init()
        self.joined(self.two, self.one)
        left = self.of(self.one, self.two)["ID"]
        self.assertEqual(self.two.ask("POST", "/swarm/leave"), (200, None))
        eventually(lambda: self.one.get(f"/nodes/{left}")["Status"]["State"] == "down", "it is known to be gone")
        status, said = self.one.ask("POST", "/swarm/leave")
        self.assertEqual(status, 503)
        self.assertIn("force", said["message"])
        self.assertEqual(self.one.ask("POST", "/swarm/leave?force=1"), (200, None))
        state = self.one.folder / "state"
        self.assertEqual(((state / "raft").exists(), self.one.swarm()["NodeID"], self.one.swarm()["NodeAddr"]), (False, "", ""))
        self.assertEqual(json.loads((state / "node.json").read_text())["managers"], [])
        self.one.stop()
        self.one.start()
        self.assertEqual(self.one.swarm()["LocalNodeState"], "inactive")

    def test_node_that_was_removed(self):
        self.one.init()
        self.joined(self.two, self.one)
        since = len(self.two.said())
        self.assertEqual(self.one.ask("DELETE", f"/nodes/{self.two.swarm()['NodeID']}?force=1")[0], 200)
        eventually(lambda: "this node was removed from the swarm: `fairlead swarm leave` ends it" in self.two.said()[since:], "it says so")
        self.assertEqual(self.two.ask("POST", "/swarm/leave"), (200, None))

    # -- roles -----------------------------------------------------------------------------------
    def set_role(self, node, role):
        self.one.update(f"/nodes/{node.swarm()['NodeID']}", lambda spec: spec.update(Role=role))
        eventually(lambda: (shown := node.swarm())["LocalNodeState"] == "active" and shown["ControlAvailable"] == (role == "manager"),
                   f"it is a {role}")

    def test_promote_and_demote(self):
        self.one.init()
        self.joined(self.two, self.one)
        same = self.two.swarm()["NodeID"]
        self.set_role(self.two, "manager")
        eventually(lambda: self.of(self.one, self.two).get("ManagerStatus", {}).get("Reachability") == "reachable", "it is reached")
        self.assertEqual(self.of(self.one, self.two)["ManagerStatus"]["Addr"], "10.9.0.2:2377")
        eventually(lambda: len(self.two.ask("GET", "/nodes")[1]) == 2, "it knows the swarm")
        self.assertTrue((self.two.folder / "state/raft").exists())
        self.set_role(self.two, "worker")
        eventually(lambda: not (self.two.folder / "state/raft").exists(), "what it knew is gone")
        self.assertEqual(self.two.swarm()["NodeID"], same)
        self.assertIn("this node is to be a manager\n", self.two.said())
        self.assertIn("this node is to be a worker\n", self.two.said())
        self.assertEqual(self.two.ask("GET", "/nodes")[0], 503)

    # -- what lasts ------------------------------------------------------------------------------
    def test_manager_whose_log_is_damaged(self):
        """It says where, and changes nothing: with the file put back all is there."""
        made = self.one.init()
        self.assertEqual(self.one.stop(), 0)
        log = min((self.one.folder / "state/raft").glob("*.wal"))
        whole = log.read_bytes()
        log.write_bytes(whole[:20] + bytes(byte ^ 1 for byte in whole[20:40]) + whole[40:])
        damaged = log.read_bytes()
        self.one.start()
        shown, left, found = self.one.swarm(), self.one.ask("POST", "/swarm/leave"), log.read_bytes()
        log.write_bytes(whole)
        eventually(lambda: self.one.ask("GET", "/nodes")[0] == 200, "it leads again")
        self.assertEqual((shown["LocalNodeState"], left[0], found), ("error", 503, damaged))
        self.assertIn(f"{log}, offset 0: the header is damaged", shown["Error"])
        self.assertEqual([node["ID"] for node in self.one.get("/nodes")], [made])

    def test_restarts(self):
        self.one.init()
        self.joined(self.two, self.one)
        before = [node.swarm()["NodeID"] for node in self.nodes]
        created = self.one.get("/networks/docker_gwbridge")["Created"]
        for number in (signal.SIGTERM, signal.SIGKILL):
            for node in (self.one, self.two):
                node.stop(number)
                node.start()
            eventually(lambda: self.one.ask("GET", "/nodes")[0] == 200, "it leads again")
            self.ready(self.one, self.one, self.two)
            self.assertEqual([node.swarm()["NodeID"] for node in self.nodes], before)
        self.assertEqual(self.one.get("/networks/docker_gwbridge")["Created"], created)

    def test_worker_with_another_address(self):
        self.one.init()
        self.joined(self.two, self.one)
        self.two.stop()
        self.two.inside("ip", "address", "add", "10.9.0.22/24", "dev", "out0")
        self.two.inside("ip", "address", "del", "10.9.0.2/24", "dev", "out0")
        try:
            if "10.9.0.22" not in self.two.inside("ip", "-4", "address", "show", "out0", capture_output=True, text=True).stdout:
                self.two.inside("ip", "address", "add", "10.9.0.22/24", "dev", "out0")  # a secondary one goes with the first
            self.two.start()
            eventually(lambda: self.of(self.one, self.two)["Status"]["Addr"] == "10.9.0.22", "it is known by it")
            self.assertEqual(self.two.swarm()["NodeAddr"], "10.9.0.22")
        finally:
            self.two.inside("ip", "address", "flush", "dev", "out0")
            self.two.inside("ip", "address", "add", "10.9.0.2/24", "dev", "out0")

    def test_lock(self):
        self.refuse(self.one, "POST", "/swarm/unlock", {"UnlockKey": "x"}, 503, "This node is not part of a swarm")
        self.one.init(AutoLockManagers=True)
        self.refuse(self.one, "POST", "/swarm/unlock", {"UnlockKey": "x"}, 409, "swarm is not locked")
        key = self.one.get("/swarm/unlockkey")["UnlockKey"]
        self.one.stop()
        self.one.start()
        self.assertEqual(self.one.swarm()["LocalNodeState"], "locked")
        self.assertEqual(self.one.ask("GET", "/nodes")[0], 503)
        self.assertEqual(self.one.ask("POST", "/swarm/unlock", {"UnlockKey": "odd"})[0], 400)
        other = key[:-1] + ("A" if key[-1] != "A" else "B")
        self.assertIn(self.one.ask("POST", "/swarm/unlock", {"UnlockKey": other})[0], (400, 401))
        self.assertEqual(self.one.ask("POST", "/swarm/unlock", {"UnlockKey": key}), (200, None))
        eventually(lambda: self.one.ask("GET", "/nodes")[0] == 200, "it leads again")
        self.one.update("/swarm", lambda spec: spec["EncryptionConfig"].update(AutoLockManagers=False))
        self.one.stop()
        self.one.start()
        self.assertEqual(self.one.swarm()["LocalNodeState"], "active")

    def test_another_root(self):
        self.one.init()
        self.joined(self.two, self.one)
        before = self.one.get("/swarm")["TLSInfo"]["TrustRoot"]
        self.one.update("/swarm", lambda spec: spec["CAConfig"].update(ForceRotate=1))
        eventually(lambda: not (now := self.one.get("/swarm"))["RootRotationInProgress"] and now["TLSInfo"]["TrustRoot"] != before,
                   "all have certificates of the new root")
        root = self.one.get("/swarm")["TLSInfo"]["TrustRoot"]
        for node in (self.one, self.two):
            eventually(lambda n=node: self.of(self.one, n)["Description"]["TLSInfo"]["TrustRoot"] == root, "it trusts the new one alone")

    def test_force_new_cluster(self):
        """The other manager is lost for good: this one goes on with what it knows."""
        self.one.init()
        self.joined(self.two, self.one, "Manager")
        eventually(lambda: len(self.two.ask("GET", "/nodes")[1]) == 2, "it knows the swarm")
        self.one.post("/secrets/create", {"Name": "kept", "Data": "eA=="})
        eventually(lambda: self.two.ask("GET", "/secrets")[1] and self.two.get("/secrets"), "the other one has it")
        self.joined(self.three, self.one)
        self.assertEqual(self.three.ask("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "ForceNewCluster": True})[0], 503)
        self.one.stop(signal.SIGKILL)
        self.two.init(ForceNewCluster=True)
        self.assertEqual([secret["Spec"]["Name"] for secret in self.two.get("/secrets")], ["kept"])
        self.assertEqual(self.two.swarm()["Managers"], 1)
        self.one.start()


if __name__ == "__main__":
    main()
