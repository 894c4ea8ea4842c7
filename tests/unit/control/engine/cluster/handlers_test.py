#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""
The cluster's part of the Engine API: handlers_test.py HANDLERS-TOY [unittest's arguments].

What is asserted is what dockerd answers: its recordings, and where there are none, its sources' words.
"""
import json
import re
import shutil
import socket
import sys
import tempfile
import time
import unittest

from bed import PATIENCE_S, Connection, Toy, eventually

TOY = None


def spec(name="web", image="nginx:latest", replicas=None, ports=(), **more):
    replicated = {} if replicas is None else {"Replicas": replicas}
    return {"Name": name, "TaskTemplate": {"ContainerSpec": {"Image": image}},
            "Mode": {"Replicated": replicated},
            "EndpointSpec": {"Ports": [{"TargetPort": 80, "PublishedPort": p} for p in ports]}, **more}


class HandlersTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="handlers")
        self.addCleanup(shutil.rmtree, self.folder)
        self.api = Toy(TOY, self.folder, "worker1", "worker2")
        self.addCleanup(self.check_end)

    def check_end(self):
        status = self.api.end()
        said = self.api.said()
        self.api.log.close()
        self.assertEqual(status, 0, said)

    def init(self):
        status, node = self.api.ask("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377"})
        self.assertEqual(status, 200, node)
        return node

    def create(self, **options):
        status, answer = self.api.ask("POST", "/services/create", spec(**options))
        self.assertEqual(status, 201, answer)
        return answer["ID"]

    def tasks(self, service, state="running"):
        tasks = self.api.get('/tasks?filters={"service":["%s"]}' % service)
        return [task for task in tasks if task["Status"]["State"] == state]

    def wishes(self):
        """What users have asked the cluster for, by ID."""
        answers = [self.api.ask("GET", path) for path in ("/nodes", "/services", "/networks", "/secrets", "/configs")]
        return [{one.get("ID", one.get("Id")): one.get("Spec") for one in things} for status, things in answers if status == 200]

    def refuse(self, method, target, body, status, message):
        """... and nothing has changed."""
        before = self.wishes()
        self.assertEqual(self.api.ask(method, target, body), (status, {"message": message}))
        self.assertEqual(self.wishes(), before)


class ServicesTest(HandlersTest):
    def test_a_life(self):
        self.init()
        service = self.create(replicas=3, ports=[8000])
        eventually(lambda: len(self.tasks(service)) == 3, "three tasks")
        listed = self.api.get("/services?status=true")[0]
        self.assertEqual(listed["ServiceStatus"],
                         {"RunningTasks": 3, "DesiredTasks": 3, "CompletedTasks": 0})
        self.assertEqual(listed["Endpoint"]["Ports"][0]["PublishedPort"], 8000)
        self.assertEqual(self.api.ask("DELETE", "/services/web"), (200, None))
        self.refuse("DELETE", "/services/web", None, 404, "service web not found")

    def test_what_was_read_and_sent_back_changes_no_task(self):
        self.init()
        service = self.create(replicas=1, ports=[8000])
        eventually(lambda: self.tasks(service), "a task")
        before = self.tasks(service)[0]["ID"]
        shown = self.api.get("/services/web?insertDefaults=false")
        shown["Spec"]["Mode"]["Replicated"]["Replicas"] = 2
        status, answer = self.api.ask(
            "POST", f"/services/{service}/update?version={shown['Version']['Index']}", shown["Spec"])
        self.assertEqual((status, answer), (200, {"Warnings": None}))
        eventually(lambda: len(self.tasks(service)) == 2, "two tasks")
        self.assertIn(before, [task["ID"] for task in self.tasks(service)])

    def test_networks_are_shown_where_they_were_given(self):
        """Old clients give them beside the task, and look for them there."""
        self.init()
        status, network = self.api.ask("POST", "/networks/create", {"Name": "app", "Driver": "overlay"})
        self.assertEqual(status, 201, network)
        wanted = [{"Target": network["Id"], "Aliases": ["a"]}]
        service = self.create(replicas=1, Networks=[{"Target": "app", "Aliases": ["a"]}])
        eventually(lambda: self.tasks(service), "a task")
        before = self.tasks(service)[0]
        self.assertEqual([at["Network"]["ID"] for at in before["NetworksAttachments"]], [network["Id"]])
        shown = self.api.get("/services/web")
        self.assertEqual(shown["Spec"]["Networks"], wanted)
        self.assertNotIn("Networks", shown["Spec"]["TaskTemplate"])
        shown["Spec"]["Mode"]["Replicated"]["Replicas"] = 2
        answer = self.api.ask("POST", f"/services/web/update?version={shown['Version']['Index']}", shown["Spec"])
        self.assertEqual(answer, (200, {"Warnings": None}))
        eventually(lambda: len(self.tasks(service)) == 2, "two tasks")
        self.assertIn(before["ID"], [task["ID"] for task in self.tasks(service)])
        shown = self.api.get("/services/web")
        self.assertEqual((shown["Spec"]["Networks"], shown["PreviousSpec"]["Networks"]), (wanted, wanted))
        del shown["Spec"]["Networks"]
        shown["Spec"]["TaskTemplate"]["Networks"] = wanted
        answer = self.api.ask("POST", f"/services/web/update?version={shown['Version']['Index']}", shown["Spec"])
        self.assertEqual(answer, (200, {"Warnings": None}))
        shown = self.api.get("/services/web")
        self.assertEqual(shown["Spec"]["TaskTemplate"]["Networks"], wanted)
        self.assertNotIn("Networks", shown["Spec"])

    def test_bad_specs(self):
        self.init()
        self.create(ports=[8000])
        container = {"Image": "nginx"}
        invalid = "rpc error: code = InvalidArgument desc = "
        for change, words in (
                ({"Name": "a/b"}, "name must be valid as a DNS name component"),
                ({"Name": "a" * 64}, "name must be 63 characters or fewer"),
                ({"image": ""}, "ContainerSpec: image reference must be provided"),
                ({"image": "NGINX:la test"}, 'ContainerSpec: "NGINX:la test" is not a valid repository/tag'),
                ({"ports": [70000]}, "EndpointSpec: invalid published port 70000"),
                ({"ports": [81, 81]}, "EndpointSpec: duplicate published ports provided"),
                ({"TaskTemplate": {"ContainerSpec": container, "Resources": {"Limits": {"MemoryBytes": 4095}}}},
                 "invalid memory value 4095: Must be at least 4MiB"),
                ({"TaskTemplate": {"ContainerSpec": container, "Resources": {"MemorySwappiness": 101}}},
                 "invalid memory swappiness 101: must be from 0 to 100, or -1 for the node's own"),
                ({"TaskTemplate": {"ContainerSpec": container, "Resources": {"SwapBytes": -2}}},
                 "invalid swap value -2: must be -1 (no limit) or more"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Mounts": [{"Type": "cluster", "Source": "v", "Target": "/x"}]}}},
                 "mount /x: cluster volumes are not supported: use a volume whose options mount a share, such as "
                 "volume-opt=type=nfs"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Mounts": [{"Type": "image", "Source": "v", "Target": "/x"}]}}},
                 "mount /x: images cannot be mounted: use a volume, which is filled with what the service's image has there"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Mounts": [{
                    "Type": "volume", "Source": "v", "Target": "/x", "VolumeOptions": {"Subpath": "a"}}]}}},
                 "mount /x: volume-subpath is not supported: mount the whole volume"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Mounts": [{
                    "Type": "bind", "Source": "/v", "Target": "/x",
                    "BindOptions": {"ReadOnlyForceRecursive": True, "Propagation": "rslave"}}]}}},
                 "mount /x: bind-recursive=readonly goes with bind-propagation=rprivate alone"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Mounts": [{
                    "Type": "tmpfs", "Target": "/x", "TmpfsOptions": {"Options": [["exec"]]}}]}}},
                 "mount /x: a tmpfs has its size and mode as options, and no others"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Isolation": "hyperv"}}},
                 "--isolation is for containers of Windows: leave it out"),
                ({"TaskTemplate": {"ContainerSpec": {**container, "Privileges": {"CredentialSpec": {"File": "x"}}}}},
                 "--credential-spec is for containers of Windows: leave it out"),
                ({"TaskTemplate": {"ContainerSpec": container, "Placement": {"Constraints": ["x y==z"]}}},
                 "key 'x y' is invalid"),
                ({"TaskTemplate": {"ContainerSpec": dict(container, Mounts=[
                    {"Type": "bind", "Source": "etc", "Target": "/x"}])}},
                 "invalid bind mount source, must be an absolute path: etc"),
                ({"TaskTemplate": {"ContainerSpec": dict(container, Mounts=2 * [
                    {"Type": "volume", "Source": "v", "Target": "/x"}])}}, "ContainerSpec: duplicate mount point: /x"),
                ({"TaskTemplate": {"ContainerSpec": dict(container, Mounts=[
                    {"Type": "volume", "Source": "v", "Target": target} for target in ("/x", "/y/..//x/./")])}},
                 "ContainerSpec: duplicate mount point: /y/..//x/./"),
                ({"TaskTemplate": {"ContainerSpec": dict(container, Mounts=[
                    {"Type": "tmpfs", "Target": f"/{number}"} for number in range(129)])}},
                 "ContainerSpec: more than 128 mounts, secrets and configs"),
                ({"TaskTemplate": {"ContainerSpec": dict(container, Secrets=[
                    {"File": {"Name": name}, "SecretID": "0", "SecretName": "s"} for name in ("a", "/run/secrets/a")])}},
                 "secret references 's' and 's' have a conflicting target: '/run/secrets/a'"),
                ({"TaskTemplate": {"ContainerSpec": dict(container, Secrets=[
                    {"File": {"Name": "s"}, "SecretID": "0", "SecretName": "none"}])}}, "secret not found: none"),
                ({"TaskTemplate": {}}, "TaskSpec: missing runtime")):
            with self.subTest(words):
                self.refuse("POST", "/services/create", spec(**{"name": "x", **change}), 400, invalid + words)
        self.refuse("POST", "/services/create", spec(name="x", TaskTemplate={
            "ContainerSpec": container, "Networks": [{"Target": "none"}]}), 404, "network none not found")
        self.assertEqual(len(self.api.get("/services")), 1)

    def test_bad_bodies(self):
        self.init()
        for body, words in (
                (b"{", "invalid JSON: unexpected EOF"),
                (b'{"Name": 1}', "invalid JSON: json: cannot unmarshal number into Go struct field "
                                 "ServiceSpec.Name of type string"),
                (b'{"Mode": {"Replicated": {"Replicas": -1}}}',
                 "invalid JSON: json: cannot unmarshal number -1 into Go struct field "
                 "ReplicatedService.Mode.Replicated.Replicas of type uint64")):
            with self.subTest(body):
                self.refuse("POST", "/services/create", body, 400, words)
        self.refuse("POST", "/services/create", spec(Mode={"Replicated": {}, "Global": {}}), 400,
                    "rpc error: code = InvalidArgument desc = must specify only one service mode")

    def test_updates(self):
        self.init()
        service = self.create(replicas=1)
        target = f"/services/{service}/update?version="
        version = self.api.get("/services/web")["Version"]["Index"]
        self.refuse("POST", target + "x", spec(), 400,
                    "invalid service version 'x': strconv.ParseUint: parsing \"x\": invalid syntax")
        self.refuse("POST", target + "1", spec(), 500, "rpc error: code = Unknown desc = update out of sequence")
        self.refuse("POST", f"{target}{version}&rollback=previous", spec(), 400,
                    f"rpc error: code = FailedPrecondition desc = service {service} does not have a previous spec")
        self.refuse("POST", f"{target}{version}", spec(name="other"), 501,
                    "rpc error: code = Unimplemented desc = renaming services is not supported")
        self.refuse("POST", f"{target}{version}", spec(Mode={"Global": {}}), 501,
                    "rpc error: code = Unimplemented desc = service mode change is not allowed")

    def test_rollback_to_a_port_that_another_service_has_taken(self):
        published = {"Ports": [{"TargetPort": 80, "PublishedPort": 8001}]}

        def update(query=""):
            return f"/services/web/update?version={self.api.get('/services/web')['Version']['Index']}{query}"

        self.init()
        self.create(EndpointSpec=published)
        self.assertEqual(self.api.ask("POST", update(), spec())[0], 200)
        eventually(lambda: not self.api.get("/services/web")["Endpoint"].get("Ports"), "the port is free")
        other = self.create(name="other", EndpointSpec=published)
        self.refuse("POST", update("&rollback=previous"), spec(), 400,
                    "rpc error: code = FailedPrecondition desc = "
                    f"port '8001' is already in use by service 'other' ({other}) as an ingress port")

    def test_only_a_changed_spec_puts_an_update_out_of_sequence(self):
        self.init()
        self.create(replicas=1)

        def update(version, image):
            return self.api.ask("POST", f"/services/web/update?version={version}", spec(image=image, UpdateConfig={"Monitor": 10 ** 9}))[0]

        def version():
            return self.api.get("/services/web")["Version"]["Index"]
        self.assertEqual(update(version(), "nginx:earlier"), 200)
        read = version()
        eventually(lambda: version() > read, "the leader has written the state of the update")
        self.assertEqual(update(read, "nginx:first"), 200)
        self.assertEqual(update(read, "nginx:second"), 500)
        self.assertEqual(update(version() + 1000, "nginx:second"), 500)
        self.assertEqual(self.api.get("/services/web")["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"], "nginx:first")

    def test_registry_credentials_are_kept_and_never_shown(self):
        self.init()
        status, answer = self.api.ask("POST", "/services/create", spec(), {"X-Registry-Auth": "c2VjcmV0"})
        self.assertEqual(status, 201)
        self.assertNotIn("c2VjcmV0", str(self.api.get("/services")) + str(self.api.get("/tasks")))

    def test_a_job_counts_its_runs(self):
        self.init()
        body = spec(name="job", Mode={"ReplicatedJob": {"TotalCompletions": 2}})
        service = self.api.ask("POST", "/services/create", body)[1]["ID"]
        eventually(lambda: len(self.tasks(service, "complete")) == 2, "two runs")
        shown = self.api.get("/services/job")
        self.assertEqual(shown["JobStatus"]["JobIteration"], {})
        shown["Spec"]["TaskTemplate"]["ForceUpdate"] = 1
        status, _ = self.api.ask("POST", f"/services/job/update?version={shown['Version']['Index']}", shown["Spec"])
        self.assertEqual(status, 200)
        self.assertEqual(self.api.get("/services/job")["JobStatus"]["JobIteration"], {"Index": 1})
        status = self.api.get("/services?status=true")[0]["ServiceStatus"]
        self.assertEqual(status["DesiredTasks"], 2)

    def test_a_global_job_wants_what_has_not_completed(self):
        """`docker service ls` adds the two: "0/0 (2/2 completed)"."""
        self.init()
        service = self.create(name="job", Mode={"GlobalJob": {}})
        nodes = len(self.api.get("/nodes"))
        eventually(lambda: len(self.tasks(service, "complete")) == nodes, "a run on each node")
        self.assertEqual(self.api.get("/services?status=true")[0]["ServiceStatus"],
                         {"RunningTasks": 0, "DesiredTasks": 0, "CompletedTasks": nodes})

    def test_logs(self):
        self.init()
        service = self.create(replicas=1)
        eventually(lambda: self.tasks(service), "a task")
        task = self.tasks(service)[0]
        self.refuse("GET", "/services/web/logs", None, 400, "Bad parameters: you must choose at least one stream")
        self.refuse("GET", "/services/web/logs?stdout=1&tail=-1", None, 400, "negative tail values not supported")
        self.assertEqual(self.api.ask("GET", f"/tasks/{task['ID']}/logs?stdout=1"),
                         (200, b"\1\0\0\0\0\0\0\x11hello from web.1\n"))
        status, text = self.api.ask("GET", "/services/web/logs?stdout=1&details=1&timestamps=1")
        self.assertRegex(text[8:].decode(), r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{9}Z asdf=test1,com\.docker\.swarm\.node\.id="
                         f"{task['NodeID']},com.docker.swarm.service.id={service},"
                         f"com.docker.swarm.task.id={task['ID']},tag=a\\+b hello from web.1\n$")
        digits = task["Status"]["Timestamp"].partition(".")[2].rstrip("Z")
        self.assertEqual(text[8:].decode().split("Z ")[0].partition(".")[2], digits.ljust(9, "0"))


class TasksTest(HandlersTest):
    def test_filters(self):
        self.init()
        web, db = self.create(replicas=2), self.create(name="db", replicas=1)
        eventually(lambda: len(self.tasks(web) + self.tasks(db)) == 3, "three tasks")
        node = self.tasks(db)[0]["NodeID"]
        for filters, count in (('{"service":{"web":true}}', 2), ('{"service":["web","db"]}', 3),
                               ('{"name":["web.1"]}', 1), ('{"desired-state":["running"]}', 3),
                               ('{"desired-state":["shutdown"]}', 0), ('{"id":["%s"]}' % self.tasks(db)[0]["ID"][:12], 1),
                               ('{"runtime":["container"]}', 3), ('{"runtime":["plugin"]}', 0), ('{"service":["db"],"node":["%s"]}' % node, 1),
                               ('{"_up-to-date":["true"]}', 3)):
            with self.subTest(filters):
                self.assertEqual(len(self.api.get("/tasks?filters=" + filters)), count)
        self.refuse("GET", '/tasks?filters={"desired-state":["x"]}', None, 400, "invalid desired-state filter: 'x'")
        for kind in ("service", "node"):
            self.refuse("GET", '/tasks?filters={"%s":["nosuch"]}' % kind, None, 404, f"{kind} nosuch not found")
        self.api.ask("DELETE", "/services/web")
        self.refuse("GET", '/tasks?filters={"service":["%s"]}' % web, None, 404, f"service {web} not found")
        self.refuse("GET", '/tasks?filters={"x":["x"]}', None, 400, "Invalid filter 'x'")


class NodesTest(HandlersTest):
    def test_roles(self):
        master = self.init()
        node = self.api.get("/nodes/worker1")
        self.assertEqual(self.api.get('/nodes?filters={"role":["manager"]}')[0]["ID"], master)
        self.assertEqual(self.api.ask("POST", f"/nodes/worker1/update?version={node['Version']['Index']}",
                                      dict(node["Spec"], Role="manager")), (200, None))
        eventually(lambda: "ManagerStatus" in self.api.get("/nodes/worker1"), "a second manager")
        self.refuse("DELETE", "/nodes/worker1?force=1", None, 400,
                    f"rpc error: code = FailedPrecondition desc = node {node['ID']} is a cluster manager and is a "
                    "member of the raft cluster. It must be demoted to worker before removal")
        self.refuse("POST", "/swarm/leave", None, 503,
                    "You are attempting to leave the swarm on a node that is participating as a manager. Removing "
                    "this node leaves 1 managers out of 2. Without a Raft quorum your swarm will be inaccessible. "
                    "The only way to restore a swarm that has lost consensus is to reinitialize it with "
                    "`--force-new-cluster`. Use `--force` to suppress this message.")

    def test_promoted_while_it_was_off(self):
        self.init()
        self.api.ask("POST", "/toy/node?name=worker1&state=down")
        node = self.api.get("/nodes/worker1")
        self.assertEqual(self.api.ask("POST", f"/nodes/worker1/update?version={node['Version']['Index']}",
                                      dict(node["Spec"], Role="manager")), (200, None))
        self.assertEqual(self.api.ask("DELETE", "/nodes/worker1"), (200, None))

    def test_the_last_manager_stays_one(self):
        master = self.init()
        node = self.api.get(f"/nodes/{master}")
        self.refuse("POST", f"/nodes/{master}/update?version={node['Version']['Index']}",
                    dict(node["Spec"], Role="worker"), 400, "rpc error: code = FailedPrecondition desc = "
                    "attempting to demote the last manager of the swarm")


class SwarmTest(HandlersTest):
    def update(self, query="", **changes):
        swarm = self.api.get("/swarm")
        answer = self.api.ask("POST", f"/swarm/update?version={swarm['Version']['Index']}{query}",
                              dict(swarm["Spec"], **changes))
        return swarm, answer

    def test_tokens(self):
        self.init()
        before, answer = self.update("&rotateWorkerToken=true")
        self.assertEqual(answer, (200, None))
        after = self.api.get("/swarm")["JoinTokens"]
        self.assertNotEqual(after["Worker"], before["JoinTokens"]["Worker"])
        self.assertEqual(after["Manager"], before["JoinTokens"]["Manager"])
        self.assertNotIn("JoinTokens", self.api.get("/info")["Swarm"]["Cluster"])

    def test_what_is_left_out_stays(self):
        """docker-py sends what it is told and nothing else."""
        self.init()
        before = self.api.get("/swarm")
        answer = self.api.ask("POST", f"/swarm/update?version={before['Version']['Index']}",
                              {"Orchestration": {"TaskHistoryRetentionLimit": 4}})
        self.assertEqual(answer, (200, None))
        self.assertEqual(self.api.get("/swarm")["Spec"],
                         {**before["Spec"], "Orchestration": {"TaskHistoryRetentionLimit": 4}})

    def test_addresses_are_demanded(self):
        """dockerd has no default for where to listen: docker's client says it."""
        for path in ("/swarm/init", "/swarm/join"):
            for body in ({}, {"ListenAddr": ""}):
                self.refuse("POST", path, body, 400, 'invalid ListenAddr "": invalid empty address')
        join = {"ListenAddr": "0.0.0.0:2377"}
        self.refuse("POST", "/swarm/join", join, 400, "at least 1 RemoteAddr is required to join")
        self.refuse("POST", "/swarm/join", {**join, "RemoteAddrs": ["192.0.2.1:2377", ""]}, 400,
                    'invalid remoteAddr "": invalid empty address')
        self.refuse("POST", "/swarm/join", {**join, "RemoteAddrs": ["192.0.2.1:2377"]}, 400, "invalid join token")

    def test_another_root(self):
        self.init()
        _, answer = self.update(CAConfig={"NodeCertExpiry": 7776000000000000, "ForceRotate": 1})
        self.assertEqual(answer, (200, None))
        after = self.api.get("/swarm")
        self.assertTrue(after["RootRotationInProgress"])
        self.assertNotIn("PRIVATE", str(after))

    def test_bad_specs(self):
        self.init()
        self.assertEqual(self.update(Name="x")[1], (400, {
            "message": "rpc error: code = InvalidArgument desc = modification of cluster name is not allowed"}))
        self.assertEqual(self.update(CAConfig={"NodeCertExpiry": 1})[1], (400, {
            "message": "rpc error: code = InvalidArgument desc = minimum certificate expiry time is: 1h0m0s"}))

    def test_lock(self):
        self.init()
        self.assertEqual(self.api.get("/swarm/unlockkey"), {"UnlockKey": ""})
        self.assertEqual(self.update(EncryptionConfig={"AutoLockManagers": True})[1], (200, None))
        key = self.api.get("/swarm/unlockkey")["UnlockKey"]
        self.assertRegex(key, "^SWMKEY-1-")
        self.update()
        self.assertEqual(self.api.get("/swarm/unlockkey")["UnlockKey"], key)


class NetworksTest(HandlersTest):
    def test_local_ones_stay_the_same(self):
        before = {network["Name"]: network["Id"] for network in self.api.get("/networks")}
        self.assertEqual(list(before), ["bridge", "host", "none"])
        self.init()
        after = {network["Name"]: network["Id"] for network in self.api.get("/networks")}
        self.assertEqual(list(after), ["bridge", "docker_gwbridge", "host", "ingress", "none"])
        self.assertEqual(before, {name: after[name] for name in before})
        self.refuse("DELETE", "/networks/host", None, 403, "host is a pre-defined network and cannot be removed")

    def test_create(self):
        self.refuse("POST", "/networks/create", {"Name": "app", "Driver": "overlay"}, 503,
                    "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to connect "
                    "this node to swarm and try again.")
        self.init()
        for body, status, words in (
                ({"Name": "app", "Driver": "bridge"}, 501,
                 'networks of the driver "bridge" are not supported. For containers that find each other by name, on this '
                 'node or several: docker swarm init; docker network create --driver overlay --attachable NAME'),
                ({"Name": "shop_back", "Labels": {"com.docker.compose.network": "back"}}, 501,
                 'networks of the driver "bridge" are not supported. Add this line to the Compose file, or merge it into '
                 "the file's networks: section:\nnetworks: {back: {driver: overlay, attachable: true}}"),
                ({"Name": "app", "Driver": "macvlan", "Scope": "swarm"}, 501,
                 'networks of the driver "macvlan" are not supported: use --driver overlay'),
                ({"Name": "app", "Driver": "overlay", "EnableIPv4": False}, 501,
                 "networks without IPv4 are not supported: leave out --ipv4=false; tasks have IPv4 addresses"),
                ({"Name": "a/b", "Driver": "overlay"}, 400,
                 "rpc error: code = InvalidArgument desc = name must be valid as a DNS name component"),
                ({"Name": "host", "Driver": "overlay"}, 403, "operation is not permitted on predefined host network "),
                ({"Name": "app", "Driver": "overlay", "IPAM": {"Config": [{"Subnet": "10.9.0.0/33"}]}}, 400,
                 "rpc error: code = InvalidArgument desc = ipam configuration: invalid subnet 10.9.0.0/33")):
            with self.subTest(words):
                self.refuse("POST", "/networks/create", body, status, words)
        option = "com.docker.network.driver.mtu"
        for value in ("", "0", "67", "65536", "-1300", "1300x", "1e3", " 1300", "9" * 99):
            with self.subTest(mtu=value):
                self.refuse("POST", "/networks/create", {"Name": "app", "Driver": "overlay", "Options": {option: value}}, 400,
                            f'rpc error: code = InvalidArgument desc = invalid MTU value: "{value[:64]}": '
                            f"{option} is a number from 68 to 65535")
        self.assertEqual(self.api.ask("POST", "/networks/create", {
            "Name": "app", "Driver": "overlay", "Options": {option: "1300", "of.the.user": "x"}})[0], 201)
        self.assertEqual(self.api.get("/networks/app")["Options"][option], "1300")
        self.create(TaskTemplate={"ContainerSpec": {"Image": "nginx"}, "Networks": [{"Target": "app"}]}, replicas=1)
        eventually(lambda: self.api.get("/networks/app?verbose=true")["Services"].get("web", {}).get("Tasks"), "web")
        self.assertEqual(self.api.ask("POST", "/networks/prune"), (200, {"NetworksDeleted": None}))
        self.api.ask("DELETE", "/services/web")
        self.assertEqual(self.api.ask("POST", "/networks/prune"), (200, {"NetworksDeleted": ["app"]}))

    def test_who_is_on_a_network(self):
        """`docker network inspect --verbose`, with and without a virtual IP."""
        self.init()
        self.api.ask("POST", "/networks/create", {"Name": "app", "Driver": "overlay"})
        for name, mode in (("web", "vip"), ("db", "dnsrr")):
            self.create(name=name, TaskTemplate={"ContainerSpec": {"Image": "nginx"}, "Networks": [{"Target": "app"}]},
                        EndpointSpec={"Mode": mode, "Ports": [{"TargetPort": 80, "PublishedPort": 8000}] * (mode == "vip")},
                        replicas=1)

        def shown(network):
            services = self.api.get(f"/networks/{network}?verbose=true")["Services"]
            return services if all(service["Tasks"] for service in services.values()) else None

        eventually(lambda: shown("app") and len(shown("app")) == 2, "tasks")
        eventually(lambda: shown("ingress"), "web on the ingress network")
        services = shown("app")
        for name, service in services.items():
            task = service["Tasks"][0]
            self.assertTrue(task["Name"].startswith(name + ".1."))
            self.assertEqual(set(task), {"Name", "EndpointID", "EndpointIP", "Info"})
            self.assertEqual(list(task["Info"]), ["Host IP"])
        self.assertRegex(services["web"]["VIP"], r"^10\.[0-9.]+$")
        self.assertEqual(services["db"]["VIP"], "<nil>")
        self.assertEqual(services["web"]["Ports"], [])
        self.assertEqual({name: service["Ports"] for name, service in shown("ingress").items()},
                         {"web": ["Target: 80, Publish: 8000"]})

    def test_filters(self):
        self.init()
        for name in ("app-front", "app-back"):
            self.api.ask("POST", "/networks/create", {"Name": name, "Driver": "overlay", "Labels": {"of": name}})
        node = self.api.get("/networks/app-back")["Id"]
        for filters, found in (('{"name":["app"]}', ["app-back", "app-front"]), ('{"name":["front"]}', ["app-front"]),
                               ('{"name":["%5Efront"]}', []), ('{"name":["%5Eapp-(back|x)$"]}', ["app-back"]),
                               ('{"id":["%s"]}' % node[3:12], ["app-back"]), ('{"label":["of=app-back"]}', ["app-back"]),
                               ('{"type":["builtin"]}', ["bridge", "host", "none"]), ('{"driver":["overl"]}', []),
                               ('{"name":["app"],"dangling":["true"]}', ["app-back", "app-front"]),
                               ('{"type":["custom"],"scope":["local"]}', ["docker_gwbridge"])):
            with self.subTest(filters):
                self.assertEqual([network["Name"] for network in self.api.get("/networks?filters=" + filters)], found)
        self.refuse("GET", '/networks?filters={"type":["x"]}', None, 400, "invalid filter: 'type'='x'")

    def test_prune_until(self):
        """`docker system prune --filter until=24h` asks for networks too."""
        self.init()
        self.api.ask("POST", "/networks/create", {"Name": "app", "Driver": "overlay"})
        for until in ("24h", "1.5h", "2020-01-31", "0"):
            with self.subTest(until):
                self.assertEqual(self.api.ask("POST", '/networks/prune?filters={"until":["%s"]}' % until),
                                 (200, {"NetworksDeleted": None}))
        self.refuse("POST", '/networks/prune?filters={"until":["soon"]}', None, 400, 'invalid value "soon" for a time')
        self.assertEqual(self.api.ask("POST", '/networks/prune?filters={"until":["-1h"]}'),
                         (200, {"NetworksDeleted": ["app"]}))

    def test_addresses_that_are_taken(self):
        """The subnet's own two, the gateway, the service's, and one for each task."""
        self.init()
        _, network = self.api.ask("POST", "/networks/create", {
            "Name": "app", "Driver": "overlay", "IPAM": {"Config": [{"Subnet": "10.9.0.0/24", "IPRange": "10.9.0.128/25"}]}})
        for replicas, taken, left in ((0, 4, 125), (3, 7, 122)):
            with self.subTest(replicas=replicas):
                service = self.create(replicas=replicas, TaskTemplate={
                    "ContainerSpec": {"Image": "nginx"}, "Networks": [{"Target": "app"}]})
                status = {"IPAM": {"Subnets": {"10.9.0.0/24": {"IPsInUse": taken, "DynamicIPsAvailable": left}}}}
                eventually(lambda: self.api.get("/v1.52/networks/app")["Status"] == status, str(status))
                self.api.ask("DELETE", f"/services/{service}")
                eventually(lambda: not self.api.get("/tasks"), "no tasks")
        self.assertNotIn("Status", self.api.get("/v1.51/networks/app"))
        self.assertNotIn("Status", self.api.get("/v1.52/networks")[0])
        self.assertIs(self.api.get(f"/v1.48/networks/{network['Id']}")["EnableIPv4"], True)
        self.assertNotIn("EnableIPv4", self.api.get("/v1.47/networks/app"))

    def test_what_would_do_nothing(self):
        """It is refused, with the reason."""
        self.init()
        docker, invalid = "com.docker.network.", "rpc error: code = InvalidArgument desc = "
        unused = "does nothing on an overlay network: leave it out"
        for more, status, words in (
                ({"Options": {"encrypted": "0"}}, 400, invalid + "--opt encrypted=0 is ambiguous, because Docker encrypts "
                 "whatever the value is: write --opt encrypted, or leave it out"),
                ({"Options": {docker + "bridge.name": "br7"}}, 501, f"the option {docker}bridge.name {unused}"),
                ({"Options": {docker + "driver.overlay.vxlanid_list": "x"}}, 400, invalid + "invalid VXLAN id x"),
                ({"Options": {docker + "driver.overlay.vxlanid_list": "4096"}}, 400,
                 invalid + "VXLAN id 4096 is in use by another network"),
                ({"IPAM": {"Config": [{"Subnet": "fd00::/64"}]}}, 400,
                 invalid + "subnet fd00::/64 needs --ipv6, or in a stack file the driver option " + docker + "enable_ipv6=true"),
                ({"Options": {docker + "enable_ipv6": "yes"}}, 400, invalid + docker + "enable_ipv6 is true or false"),
                ({"IPAM": {"Config": [{"Subnet": "10.9.0.0/24", "AuxiliaryAddresses": {"router": "10.9.0.5"}}]}}, 501,
                 "--aux-address is not supported: keep addresses free by --ip-range, from which tasks get theirs"),
                ({"IPAM": {"Options": {"a": "b"}}}, 501, "--ipam-opt a does nothing: leave it out"),
                ({"IPAM": {"Driver": "mine"}}, 400, invalid + "error during lookup of plugin mine"),
                ({"Scope": "local"}, 403, "cannot downgrade network scope for overlay networks"),
                ({"Scope": "x"}, 400, invalid + 'invalid scope "x": overlay networks have the scope swarm'),
                ({"ConfigOnly": True}, 501, "networks made of a configuration are not supported"),
                ({"Labels": {"com.docker.swarm.predefined": ""}}, 403, "label com.docker.swarm.predefined is for internally "
                 "created predefined networks and cannot be applied by users")):
            with self.subTest(words):
                self.refuse("POST", "/networks/create", {"Name": "app", "Driver": "overlay", **more}, status, words)
        self.assertEqual(self.api.ask("POST", "/networks/create", {
            "Name": "app", "Driver": "overlay", "Scope": "swarm", "Attachable": True, "Internal": True, "EnableIPv6": False,
            "IPAM": {"Driver": "default", "Options": {docker + "ipam.serial": "true"}, "Config": [{"Subnet": "10.9.0.0/24"}]},
            "Options": {"encrypted": "false", docker + "driver.overlay.vxlanid_list": "5000"}, "Labels": {"a": "b"}})[0], 201)
        web = {"name": "web", "TaskTemplate": {"ContainerSpec": {"Image": "nginx"}, "Networks": [
            {"Target": "app", "Aliases": ["www"], "DriverOpts": {docker + "endpoint.ifname": "lan0"}}]}}
        self.refuse("POST", "/services/create", web, 501,
                    f"--network driver-opt={docker}endpoint.ifname does nothing: leave it out")
        self.assertNotIn("warning", self.api.get("/networks/app")["Options"])
        for word, option in (("connect", "add"), ("disconnect", "rm")):
            status, answer = self.api.ask("POST", f"/networks/app/{word}", {"Container": "x"})
            self.assertEqual((status, answer["message"].partition("use ")[2]),
                             (501, f"docker service update --network-{option} NETWORK SERVICE"))
            self.assertIn("remove it, and run it again", answer["message"])

    def test_encrypted(self):
        self.init()
        for number, value in enumerate(("", "true", "yes")):
            wanted = {"Name": f"safe{number}", "Driver": "overlay", "Options": {"encrypted": value}}
            self.assertEqual(self.api.ask("POST", "/networks/create", wanted)[0], 201)
            self.assertNotIn("warning", self.api.get(f"/networks/safe{number}")["Options"])

    def test_what_an_earlier_release_took(self):
        """It keeps working, and says what it does not do."""
        self.init()
        self.api.ask("POST", "/networks/create", {"Name": "app", "Driver": "overlay"})
        self.create(TaskTemplate={"ContainerSpec": {"Image": "nginx"}, "Networks": [{"Target": "app"}]}, replicas=1)
        eventually(lambda: self.api.ask("POST", "/toy/older?network=app&service=web")[0] == 200 and
                   self.api.get("/services/web")["Spec"]["TaskTemplate"]["Networks"][0].get("DriverOpts"), "it is older")
        options = self.api.get("/networks/app")["Options"]
        self.assertEqual((options["encrypted"], options["warning"][:13]), ("", "not encrypted"))
        service = self.api.get("/services/web")
        service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"] = "nginx:1.22.0"
        path = f"/services/{service['ID']}/update?version={service['Version']['Index']}"
        self.assertEqual(self.api.ask("POST", path, service["Spec"])[0], 200)

    def test_a_nodes_own_for_services(self):
        """As `docker service create --network host` asks: the cluster has a network that stands for it."""
        self.init()
        for name in ("host", "bridge"):
            own = self.api.get(f"/networks/{name}?scope=swarm")
            self.assertEqual((own["Name"], own["Driver"], own["Scope"]), (name, name, "swarm"))
            self.assertNotEqual(own["Id"], self.api.get(f"/networks/{name}")["Id"])
            self.assertNotIn(own["Id"], [network["Id"] for network in self.api.get("/networks")])
            self.create(name="on-" + name, TaskTemplate={"ContainerSpec": {"Image": "web:1"},
                                                         "Networks": [{"Target": own["Id"]}]})
            self.refuse("DELETE", "/networks/" + own["Id"], None, 403,
                        f"{name} is a pre-defined network and cannot be removed")
        self.refuse("GET", "/networks/none?scope=swarm", None, 404, "network none not found")
        self.assertEqual(self.api.ask("POST", "/networks/prune"), (200, {"NetworksDeleted": None}))


class ShortagesTest(HandlersTest):
    def warnings(self, **options):
        status, answer = self.api.ask("POST", "/services/create", spec(**options))
        self.assertEqual(status, 201, answer)
        return " ".join(answer.get("Warnings") or ())

    def network(self, name, *subnets, **more):
        status, answer = self.api.ask("POST", "/networks/create", {
            "Name": name, "Driver": "overlay", "IPAM": {"Config": [{"Subnet": subnet} for subnet in subnets]}, **more})
        self.assertEqual(status, 201, answer)
        return answer["Warning"]

    def test_default_ingress_network_has_room(self):
        self.init()
        self.assertEqual(self.warnings(replicas=2000, ports=[8000]), "")
        eventually(lambda: self.api.get("/services?status=true")[0]["ServiceStatus"]["RunningTasks"] == 2000, "all tasks run")
        subnets = self.api.get("/v1.52/networks/ingress")["Status"]["IPAM"]["Subnets"]
        self.assertEqual(sum(subnet["IPsInUse"] - 3 for subnet in subnets.values()), 2001)

    def test_named_ingress_subnet(self):
        self.init()
        self.api.ask("DELETE", "/networks/ingress")
        self.network("ingress", "10.11.0.0/29", Ingress=True)
        eventually(lambda: self.api.get("/networks/ingress")["IPAM"]["Config"][0].get("Gateway"), "it has its subnet")
        self.assertIn("a start-first update will wait",
                      self.warnings(replicas=4, ports=[8000], UpdateConfig={"Order": "start-first"}))
        self.assertIn("network ingress has addresses for 0 of the service's 2 tasks",
                      self.warnings(name="more", replicas=2, ports=[8001]))
        self.assertEqual(self.warnings(name="unpublished", replicas=9), "")

    def test_subnets(self):
        self.api.ask("POST", "/swarm/init", {"ListenAddr": "0.0.0.0:2377", "DefaultAddrPool": ["10.20.0.0/23"]})
        self.assertIn("contains the address 10.99.0.", self.network("site", "10.99.0.0/24"))
        self.assertEqual(self.network("last"), "")
        eventually(lambda: self.api.get("/networks/last")["IPAM"]["Config"], "it has its subnet")
        self.assertIn("have no subnet left for network late", self.network("late"))
        self.network("barrier", "10.30.0.0/24")
        eventually(lambda: self.api.get("/networks/barrier")["IPAM"]["Config"][0].get("Gateway"), "both are decided")
        self.assertIn("network late has no subnet",
                      self.warnings(TaskTemplate={"ContainerSpec": {"Image": "nginx"}, "Networks": [{"Target": "late"}]}))

    def test_ports(self):
        self.init()
        service = self.create(replicas=0, ports=range(30001, 32768))
        eventually(lambda: self.api.get(f"/services/{service}")["Endpoint"].get("Ports"), "it has its ports")
        self.assertIn("1 TCP ports of 30000-32767 are free and the service needs 2", self.warnings(name="more", ports=[0, 0]))

    def test_ring_slots(self):
        """A service of 129 tasks takes 327,840 slots. Their network is full, so that none runs."""
        self.init()
        self.network("full", "10.30.0.0/30")
        task = {"ContainerSpec": {"Image": "nginx"}, "Networks": [{"Target": "full"}]}
        said = [self.warnings(name=f"s{n}", replicas=129, ports=[8000 + n], TaskTemplate=task) for n in range(52)]
        self.assertEqual(["ring slots" in text for text in said], [False] * 51 + [True])


class SecretsTest(HandlersTest):
    def test_data(self):
        self.init()
        for kind, shown in (("secrets", None), ("configs", "YWJj")):
            with self.subTest(kind):
                status, made = self.api.ask("POST", f"/{kind}/create", {"Name": "x", "Data": "YWJj"})
                self.assertEqual(status, 201)
                found = self.api.get(f"/{kind}/x")
                self.assertEqual((found["ID"], found["Spec"].get("Data")), (made["ID"], shown))
                target = f"/{kind}/x/update?version={found['Version']['Index']}"
                self.refuse("POST", target, {"Name": "x", "Data": "YWJk"}, 400,
                            "rpc error: code = InvalidArgument desc = only updates to Labels are allowed")
                self.assertEqual(self.api.ask("POST", target, {"Name": "x", "Labels": {"a": "b"}}), (200, None))
                self.assertEqual(self.api.get(f'/{kind}?filters={{"label":["a=b"]}}')[0]["Spec"]["Labels"], {"a": "b"})
        self.refuse("POST", "/secrets/create", {"Name": "y"}, 400, "rpc error: code = InvalidArgument desc = "
                    "secret data must be larger than 0 and less than 512000 bytes")
        self.refuse("POST", "/configs/create", {"Name": ".y", "Data": "YQ=="}, 400,
                    "rpc error: code = InvalidArgument desc = invalid name, only 64 [a-zA-Z0-9-_.] characters "
                    "allowed, and the start and end character must be [a-zA-Z0-9]")


class DefaultsTest(HandlersTest):
    def test_what_a_spec_leaves_open(self):
        """As a real swarm fills it in for `docker service inspect` (20.10.24)."""
        self.init()
        self.create(replicas=0)
        second = 1000000000
        shown = self.api.get("/services/web?insertDefaults=true")["Spec"]
        update = {"Parallelism": 1, "FailureAction": "pause", "Monitor": 5 * second, "MaxFailureRatio": 0, "Order": "stop-first"}
        self.assertEqual(shown["TaskTemplate"]["RestartPolicy"], {"Condition": "any", "Delay": 5 * second, "MaxAttempts": 0})
        self.assertEqual(shown["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"], 10 * second)
        self.assertEqual([shown["UpdateConfig"], shown["RollbackConfig"]], [update, update])
        self.assertNotIn("UpdateConfig", self.api.get("/services/web")["Spec"])

    def test_ports_need_the_ingress_network(self):
        self.init()
        self.assertEqual(self.api.ask("POST", "/networks/create", {"Name": "app", "Driver": "overlay"})[0], 201)
        self.assertEqual(self.api.ask("DELETE", "/networks/ingress")[0], 204)
        status, said = self.api.ask("POST", "/services/create", spec(ports=[8000]))
        self.assertGreaterEqual(status, 400, said)
        self.assertIn("no ingress network is present", said["message"])


class EventsTest(HandlersTest):
    def events(self, query):
        status, text = self.api.ask("GET", "/events?" + query)
        self.assertEqual(status, 200)
        lines = [] if text is None else [text] if isinstance(text, dict) else text.decode().splitlines()
        return [json.loads(line) if isinstance(line, str) else line for line in lines]

    def test_what_is_told(self):
        self.init()
        service = self.create(replicas=1)
        version = self.api.get("/services/web")["Version"]["Index"]
        self.api.ask("POST", f"/services/web/update?version={version}", spec(image="nginx:2", replicas=2))
        self.api.ask("DELETE", "/services/web")
        told = self.events(f'since=1&until={time.time():.9f}&filters={{"type":["service"]}}')
        self.assertEqual([told[0]["Action"], told[-1]["Action"]], ["create", "remove"])
        self.assertEqual({event["Actor"]["ID"] for event in told}, {service})
        self.assertIn({"name": "web", "image.old": "nginx:latest", "image.new": "nginx:2", "replicas.old": "1",
                       "replicas.new": "2"}, [event["Actor"]["Attributes"] for event in told])
        self.assertEqual(told[0]["scope"], "swarm")
        self.assertEqual(told[0]["timeNano"] // 1000000000, told[0]["time"])

    def test_actions_are_chosen_whole(self):
        self.init()
        self.create(replicas=0)
        self.api.ask("DELETE", "/services/web")
        for words, actions in (('["remove"]', ["remove"]), ('["create","remove"]', ["create", "remove"]), ('["remo"]', []),
                               ('["removed"]', [])):
            told = self.events(f'since=1&until={time.time():.9f}&filters={{"type":["service"],"event":{words}}}')
            self.assertEqual([event["Action"] for event in told], actions, words)

    def change(self, numbers):
        """An event of half a kilobyte for each."""
        for number in numbers:
            shown = self.api.get("/services/web")
            image = f"{'x' * 200}:{number}"
            status, said = self.api.ask("POST", f"/services/web/update?version={shown['Version']['Index']}", spec(image=image))
            self.assertEqual(status, 200, said)

    def test_more_than_a_connection_holds(self):
        """What is kept since then comes whole, also to a client that does not read for a while."""
        self.init()
        self.create(replicas=0)
        self.change(range(500))
        client = socket.socket(socket.AF_UNIX)
        self.addCleanup(client.close)
        client.settimeout(PATIENCE_S)
        client.connect(self.api.path)
        client.sendall(b'GET /events?since=0&filters={"type":["service"]} HTTP/1.0\r\nHost: x\r\n\r\n')
        self.change(range(500, 510))
        with client.makefile("rb") as answer:
            lines = (line for line in answer if line.startswith(b"{"))
            for number in range(510):
                event = json.loads(next(line for line in lines if b"image.new" in line))
                self.assertTrue(event["Actor"]["Attributes"]["image.new"].endswith(f":{number}"), event)
        told = self.events(f"since=0&until={time.time():.9f}")
        self.assertGreater(sum(len(json.dumps(event)) for event in told), 256 << 10)
        self.assertEqual(sum("image.new" in event["Actor"]["Attributes"] for event in told), 510)

    def test_they_end(self):
        self.assertEqual(self.events(f"until={time.time() + 0.2:.9f}"), [])
        self.assertEqual(self.events("until=0"), [])
        self.refuse("GET", "/events?since=x", None, 400, 'invalid value "x" for a time')

    def test_versions_and_types(self):
        """Clients say which version they speak, and in which form they want to be told."""
        self.init()
        self.create(replicas=0)
        query = f'events?since=0&until={time.time():.9f}&filters={{"type":["service"]}}'
        for accept, media_type, begin in (
                ("*/*", "application/json", "{"), ("application/x-ndjson", "application/x-ndjson", "{"),
                ("application/json-seq", "application/json-seq", "\x1e{"),
                ("application/json-seq;q=0.5, application/x-ndjson;q=0.1", "application/json-seq", "\x1e{")):
            with self.subTest(accept=accept):
                connection = Connection(self.api.path)
                connection.request("GET", f"/v1.52/{query}", headers={"Accept": accept})
                answer = connection.getresponse()
                self.assertEqual(answer.headers["Content-Type"], media_type)
                lines = answer.read().decode().rstrip("\n").split("\n")
                connection.close()
                self.assertEqual([line[:len(begin)] for line in lines], [begin] * len(lines))
                self.assertEqual(json.loads(lines[0].lstrip("\x1e"))["Action"], "create")

    def test_a_client_that_hangs_up_leaves_nothing(self):
        client = socket.socket(socket.AF_UNIX)
        client.connect(self.api.path)
        client.sendall(b"GET /events HTTP/1.1\r\nHost: x\r\n\r\n")
        self.assertTrue(client.recv(100))
        client.close()
        self.init()


@unittest.skipUnless(shutil.which("docker"), "no docker CLI")
class CliTest(HandlersTest):
    """The unmodified CLI."""

    def docker(self, *words):
        done = self.api.docker(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_walkthrough(self):
        self.assertRegex(self.docker("swarm", "init"), "Swarm initialized: current node .* is now a manager")
        names = [line.split()[1] for line in self.docker("network", "ls").splitlines()[1:]]
        self.assertEqual(names, ["bridge", "docker_gwbridge", "host", "ingress", "none"])
        self.docker("service", "create", "-d", "--no-resolve-image", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        eventually(lambda: re.search(r"web +replicated +2/2 +nginx:latest +\*:8000->80/tcp",
                                     self.docker("service", "ls")), "two tasks")
        self.docker("service", "scale", "-d", "web=3")
        eventually(lambda: self.docker("service", "ps", "web").count("Running   ") >= 3, "three tasks")
        self.docker("service", "update", "-d", "--image", "nginx:1.22.0", "--force", "web")
        self.assertIn("hello from web.1", self.docker("service", "logs", "web"))
        self.docker("node", "promote", "worker1")
        eventually(lambda: "Reachable" in self.docker("node", "ls"), "a second manager")
        self.docker("service", "rm", "web")
        refusal = self.api.docker("service", "ps", "web")
        self.assertEqual(refusal.stderr, "no such service: web\n")

    def test_stack(self):
        self.docker("swarm", "init")
        compose = f"{self.folder}/stack.yml"
        with open(compose, "w", encoding="utf-8") as file:
            file.write("version: '3'\nservices:\n  db:\n    image: mysql:5.7\n    volumes: ['data:/var/lib/mysql']\n"
                       "  front:\n    image: wordpress\n    ports: ['8001:80']\nvolumes:\n  data:\n")
        said = self.docker("stack", "deploy", "--resolve-image=never", "-c", compose, "s")
        self.assertEqual(sorted(said.splitlines()),
                         ["Creating network s_default", "Creating service s_db", "Creating service s_front"])
        self.assertIn("s         2", self.docker("stack", "ls"))
        eventually(lambda: self.docker("stack", "services", "s").count("1/1") == 2, "both services")
        self.assertEqual(sorted(self.docker("stack", "ps", "--format", "{{.Name}}", "s").split()), ["s_db.1", "s_front.1"])
        self.docker("stack", "deploy", "--resolve-image=never", "-c", compose, "s")
        self.docker("stack", "rm", "s")
        self.assertEqual([s["Name"] for s in self.api.get("/networks") if s["Name"].startswith("s_")], [])


if __name__ == "__main__":
    TOY = sys.argv.pop(1)
    unittest.main(verbosity=2)
