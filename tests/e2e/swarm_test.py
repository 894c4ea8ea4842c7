# SPDX-License-Identifier: BSD-2-Clause
"""
Services of a cluster under load and under attack, by docker's own command line.

    host1 (manager)    host2    host3    client1: wrk against all three
"""
import base64
import hashlib
import json
import re
import sys
import time
import unittest

from downloads import Downloads
from swarm_support import Swarm, image, wait_for

LOAD = ["-t1", "-c8", "--timeout", "10s"]


def failures(text):
    """Failed requests of a wrk's report: (socket errors and time-outs, answers that are none)."""
    errors = re.search(r"Socket errors: connect (\d+), read (\d+), write (\d+), timeout (\d+)", text)
    bad = re.search(r"Non-2xx or 3xx responses: (\d+)", text)
    return [*map(int, errors.groups() if errors else ()), int(bad[1]) if bad else 0]


class LoadTest(Swarm):
    def load(self, *arguments):
        """wrk against each node at once, until it is told to end."""
        return [self.lab.client.popen(["wrk", *LOAD, "-d", "600s", *arguments, f"http://{host.ip}:8000/"],
                                      stdout=-1, text=True) for host in self.lab.hosts]

    def reports(self, load):
        for process in load:
            process.send_signal(2)
        return [process.communicate(timeout=30)[0] for process in load]

    def check(self, load):
        for report in self.reports(load):
            requests = int(re.search(r"(\d+) requests in", report)[1])
            self.assertGreater(requests, 100, report)
            self.assertEqual(sum(failures(report)), 0, report)

    def test_update_and_rollback_of_15_replicas_fail_no_request(self):
        self.docker("service", "create", "--name=web", "--replicas=15", "--update-monitor=100ms",
                    "--rollback-monitor=100ms", "-p", "8000:80", "nginx")
        load = self.load("-H", "Connection: close")
        self.docker("service", "update", "--image", "nginx:1.22.0", "web", timeout=170)
        self.assertEqual(self.answers(8000)[2], "1.22.0")
        self.docker("service", "rollback", "web", timeout=170)
        self.assertEqual(self.answers(8000)[2], "1.23.1")
        self.check(load)

    def test_last_answers_arrive(self):
        """The service is removed, and its servers have ended, while their clients still read."""
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        addresses = [host.ip for host in self.lab.hosts]
        downloads = Downloads(self.lab.client, addresses, "file", len(image.FILE),
                              hashlib.sha256(image.FILE).hexdigest(), 12, port=8000)
        self.docker("service", "rm", "web")
        wait_for(lambda: not any(host.docker("ps", "-q") for host in self.lab.hosts), 10, "the containers have ended")
        self.assertEqual(downloads.finish(), [])

    def test_client_address_through_every_node(self):
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        for host in self.lab.hosts:
            self.assertEqual(self.answers(8000, host)[1], self.lab.client.ip)

    def test_what_nodes_show_of_their_tasks(self):
        """Words are dockerd's; an image's name without a tag stands for all of them."""
        begun = time.time()
        self.docker("service", "create", "--name=web", "--replicas=2", "--publish=mode=host,target=80,published=8080", "nginx")
        told, ports = [], []
        for host in self.lab.hosts:
            told += host.docker("events", "--since", f"{begun:.3f}", "--until", f"{time.time():.3f}", "--filter", "event=start",
                                "--filter", "image=nginx", "--format", "{{.Actor.Attributes.image}}").split()
            found = host.docker("ps", "-q", "--filter", "publish=8080")
            ports += [host.docker("port", found, "80")] if found else []
            self.assertEqual(host.docker("ps", "-q", "--filter", "publish=8081"), "")
        self.assertEqual((told, ports), (["nginx:latest"] * 2, ["0.0.0.0:8080"] * 2))

    def test_the_bridge_and_who_is_on_it(self):
        """Tasks without a network and without ports of the mesh."""
        self.docker("service", "create", "--name=web", "--mode=global", "nginx")
        for host in self.lab.hosts:
            shown = json.loads(host.docker("network", "inspect", "bridge"))[0]["Containers"]
            [(container, found)] = shown.items()
            self.assertEqual(container, host.docker("ps", "-q", "--no-trunc", "--filter", "network=bridge"))
            [settings] = [one["NetworkSettings"] for one in json.loads(host.docker("inspect", container))]
            self.assertEqual(found["IPv4Address"], f"{settings['IPAddress']}/{settings['IPPrefixLen']}")
            self.assertEqual(found["MacAddress"], settings["MacAddress"])
            self.assertIn(settings["Gateway"], host.docker("exec", container, "ip", "route"))

    def test_the_way_out_and_who_takes_it(self):
        """docker_gwbridge has the tasks on networks of the cluster that are not internal."""
        self.docker("network", "create", "--driver=overlay", "open")
        self.docker("network", "create", "--driver=overlay", "--internal", "closed")
        self.docker("service", "create", "-d", "--name=web", "--mode=global", "--network=open", "--publish=8000:80", "nginx")
        self.docker("service", "create", "-d", "--name=inner", "--mode=global", "--network=closed", "nginx")
        self.docker("service", "create", "--name=alone", "--mode=global", "nginx")
        for name in ("web", "inner"):
            self.running(name, 3)
        for host in self.lab.hosts:
            shown = json.loads(host.docker("network", "inspect", "docker_gwbridge"))[0]["Containers"]
            container = host.docker("ps", "-q", "--no-trunc", "--filter", "name=web")
            self.assertEqual({key: found["Name"] for key, found in shown.items()}, {container: f"gateway_{container[:12]}"})

    def test_logs_that_were_read_are_closed(self):
        self.docker("service", "create", "--name=web", "--replicas=3", "nginx", "sh", "-c", "echo said; sleep 9999")
        wait_for(lambda: "said" in self.docker("service", "logs", "--raw", "web"), 20, "their words")
        for host in self.lab.hosts:
            command = "for pid in $(pidof fairleadd); do readlink /proc/$pid/fd/*; done | grep json.log; true"
            wait_for(lambda command=command, host=host: not host.output(command), 10, f"{host.name} reads no log")

    def test_a_worker_that_has_another_address_when_it_is_back(self):
        worker = self.lab.hosts[2]
        self.docker("service", "create", "--name=web", f"--constraint=node.hostname=={worker.name}", "-p", "8000:80",
                    "nginx")
        for old, new in ((worker.ip, "10.99.0.33"), ("10.99.0.33", worker.ip)):
            worker.engine.stop()
            worker.run(f"ip address del {old}/24 dev {worker.uplink}; "
                       f"ip address add {new}/24 brd + dev {worker.uplink}")
            worker.engine.start()
            wait_for(lambda new=new: self.docker("node", "inspect", "-f", "{{.Status.Addr}}", worker.name) == new, 20,
                     "the leader knows where it is")
            wait_for(lambda: self.lab.client.run(f"curl -s -m 1 http://{self.manager.ip}:8000/ || true").stdout, 20,
                     "and the mesh leads there")

    def test_node_that_has_not_heard_of_an_update(self):
        """All tasks that it knows have ended; their nodes know who is there now."""
        late = self.lab.hosts[2]
        self.docker("service", "create", "--name=web", "--replicas=2", "--update-monitor=100ms",
                    "--constraint", f"node.hostname!={late.name}", "-p", "8000:80", "nginx")
        wait_for(lambda: not self.lab.client.flows(f"{late.ip}:8000", 20).errors, 20, "it forwards to them")
        late.engine.kill()
        try:
            self.docker("service", "update", "--image", "nginx:1.22.0", "web")
            self.assertEqual(self.lab.client.flows(f"{late.ip}:8000", 200).errors, {})
        finally:
            late.engine.start()

    def test_killed_daemons_fail_no_request(self):
        self.docker("service", "create", "--name=web", "--replicas=3", "-p", "8000:80", "nginx")
        before = {task["ID"] for task in self.running("web", 3)}
        load = self.load()
        for host in self.lab.hosts:
            host.engine.kill()
            host.engine.start()
        wait_for(lambda: all(node["Status"]["State"] == "ready" for node in self.manager.engine.get("/nodes")),
                 20, "all nodes are back")
        self.check(load)
        self.assertEqual({task["ID"] for task in self.running("web", 3)}, before, "the same tasks run on")

    def test_a_daemon_that_is_away_keeps_its_tasks(self):
        self.docker("service", "create", "--name=web", "--replicas=3", "-p", "8000:80", "nginx")
        before = {task["ID"] for task in self.running("web", 3)}
        load = self.load()
        self.lab.hosts[1].engine.kill()
        time.sleep(5)  # longer than a machine may be silent: this one answers
        self.assertNotIn("Down", self.docker("node", "ls"))
        self.lab.hosts[1].engine.start()
        time.sleep(2)  # it is sent connections again
        self.check(load)
        self.assertEqual({task["ID"] for task in self.running("web", 3)}, before, "the same tasks run on")


class TakenPortTest(Swarm):
    hosts = 1

    def test_failed_update_pauses_in_place_of_its_rollback(self):
        """The constraint holds the new task back until another service has the port."""
        self.docker("service", "create", "--name=web", "--update-failure-action=rollback", "--update-order=start-first",
                    "-p", "8000:80", "-p", "8001:81", "nginx")
        self.docker("service", "update", "--detach", "--publish-rm=81", "--entrypoint=/absent", "--update-monitor=1m",
                    "--constraint-add=node.labels.go==1", "web")
        wait_for(lambda: len(self.manager.engine.get("/services/web")["Endpoint"]["Ports"]) == 1, 10, "the port is free")
        self.docker("service", "create", "--name=other", "--replicas=0", "--detach", "-p", "8001:80", "nginx")
        self.docker("node", "update", "--label-add=go=1", self.manager.engine.get("/nodes")[0]["ID"])

        def ended():
            status = self.manager.engine.get("/services/web").get("UpdateStatus", {})
            return status.get("State", "updating") != "updating" and status

        status = wait_for(ended, 30, "the update has failed")
        self.assertEqual(status["State"], "paused")
        self.assertIn("cannot be rolled back: port '8001' is already in use by service 'other'", status["Message"])
        self.docker("service", "update", "--detach", "--label-add=a=b", "other")
        self.docker("service", "rm", "other")
        self.docker("service", "rollback", "web")
        self.assertIn(self.lab.client.ip, self.answers(8000))


class RefusalTest(Swarm):
    """Bad input: a clear error, and nothing half done."""
    hosts, clients = 2, 0

    def refused(self, *words, says):
        before = [self.manager.engine.get(path) for path in ("/services", "/networks", "/secrets")]
        output = self.docker(*words, check=False)
        self.assertRegex(output, says if isinstance(says, re.Pattern) else re.escape(says))
        self.assertEqual([self.manager.engine.get(path) for path in ("/services", "/networks", "/secrets")], before)

    def test_the_leaders_own_writes_refuse_no_update(self):
        """After each update it writes that update's state, while the next one is on its way."""
        self.docker("service", "create", "-d", "--name=web", "--constraint=node.hostname==nowhere", "nginx")
        for number in range(100):
            service = self.manager.engine.get("/services/web")
            service["Spec"]["TaskTemplate"]["ForceUpdate"] = number + 1
            answer = self.manager.engine.ask("POST", f"/services/web/update?version={service['Version']['Index']}", service["Spec"])
            self.assertEqual(answer[0], 200, answer)

    def test_command_line(self):
        self.docker("service", "create", "--name=web", "-p", "8000:80", "nginx")
        for words, says in (
                (["--name=web", "nginx"], "name conflicts with an existing object: service web already exists"),
                (["--name=a/b", "nginx"], "name must be valid as a DNS name component"),
                (["--name=x", "-p", "8000:80", "nginx"], "port '8000' is already in use by service 'web'"),
                (["--name=x", "--network=nowhere", "nginx"], re.compile("No such network: nowhere|network nowhere not found")),  # by the client's version
                (["--name=x", "--secret=none", "nginx"], "secret not found: none"),
                (["--name=x", "--hostname={{.Node.Name}}", "nginx"],
                 "expanding hostname failed: template: can't evaluate field .Node.Name"),
                (["--name=x", "--env=A={{if false}}{{html .Node.ID}}{{end}}", "nginx"],
                 'expanding env "A={{if false}}{{html .Node.ID}}{{end}}": template: function "html" not defined'),
                (["--name=x", "--log-driver=splunk", "nginx"], "no log driver named 'splunk' is registered: there are fluentd,"),
                (["--name=x", "--log-driver=syslog", "--log-opt=syslog-address=tcp+tls://x:1", "nginx"],
                 "tcp+tls:// is not supported"),
                (["--name=x", "--log-driver=json-file", "--log-opt=colour=red", "nginx"], "unknown log opt 'colour' for json-file log driver"),
                (["--name=x", "--isolation=hyperv", "nginx"], "--isolation is for containers of Windows: leave it out"),
                (["--name=x", "--constraint=node.color=red", "nginx"], "constraint"),
                (["--name=x", "--limit-memory=1m", "nginx"], "invalid memory value")):
            with self.subTest(words=words):
                self.refused("service", "create", "--detach", *words, says=says)

    def test_templates(self):
        """What a service's labels say, in a variable and in a file; what cannot be expanded is refused when it is made."""
        text = "{{range $name, $value := .Service.Labels}}{{$name}}={{$value}};{{end}}{{with env `MODE`}}{{.}}{{end}}"
        for data, status in ((text, 201), ("{{template `x`}}", 400)):
            status_seen, answer = self.manager.engine.ask("POST", "/configs/create", {
                "Name": "labels", "Data": base64.b64encode(data.encode()).decode(), "Templating": {"Name": "golang"}})
            self.assertEqual(status_seen, status, answer)
        self.assertIn('function "template" not defined', answer["message"])
        self.docker("service", "create", "--detach", "--name=web", "--label=a=1", "--label=b=2", "--config=source=labels,target=/labels",
                    "--env=MODE=fast", "--env=ALL={{range .Service.Labels}}<{{.}}>{{end}}", "nginx", "sh", "-c", "cat /labels; echo $ALL; sleep 999")
        wait_for(lambda: "a=1;b=2;fast<1><2>" in self.docker("service", "logs", "--raw", "web"), 20, "its words")

    def test_bodies(self):
        good = {"Name": "x", "TaskTemplate": {"ContainerSpec": {"Image": "nginx"}}}
        ports = {"Ports": [{"TargetPort": 70000, "PublishedPort": 1}]}
        for body, status in (("{", 400), ({"Name": 5}, 400), ({}, 400), ({**good, "EndpointSpec": ports}, 400)):
            with self.subTest(body=body):
                answer = self.manager.engine.ask("POST", "/services/create", body)
                self.assertEqual(answer[0], status, answer)
                self.assertTrue(answer[1]["message"])
        part = {"Type": "volume", "Source": "v", "Target": "/v", "VolumeOptions": {"Subpath": "x"}}
        status, answer = self.manager.engine.ask("POST", "/services/create", {
            "Name": "y", "TaskTemplate": {"ContainerSpec": {"Image": "nginx", "Mounts": [part]}}})
        self.assertEqual(status, 400)
        self.assertIn("mount /v: volume-subpath is not supported: mount the whole volume", answer["message"])
        status, answer = self.manager.engine.ask("POST", "/services/create", {**good, "Unheard": {"of": [1]}})
        self.assertEqual(status, 201, answer)

    def test_missing_image_is_rejected(self):
        self.docker("service", "create", "--detach", "--name=x", "--restart-condition=none", "127.0.0.1:5999/nope:1")

        def rejected():
            return [task for task in self.manager.engine.get("/tasks") if task["Status"]["State"] == "rejected"]
        task, = wait_for(rejected, 30, "the task is rejected")
        self.assertTrue(task["Status"]["Err"])

    def test_token_of_another_cluster(self):
        stranger = self.lab.hosts[1]
        token = self.manager.engine.get("/swarm")["JoinTokens"]["Worker"]
        stranger.docker("swarm", "leave")
        digest, secret = token.split("-")[2:]
        for wrong, says in ((f"SWMTKN-1-{digest[:-1]}{'1' if digest[-1] == '0' else '0'}-{secret}", "remote CA does not match fingerprint"),
                            (f"SWMTKN-1-{digest}-{secret[::-1]}", "A valid join token is necessary"),
                            ("SWMTKN-1-x-y", "invalid join token")):
            with self.subTest(says=says):
                output = stranger.docker("swarm", "join", "--token", wrong, f"{self.manager.ip}:2377", check=False)
                self.assertIn(says, output)
                self.assertEqual(stranger.engine.get("/info")["Swarm"]["LocalNodeState"], "inactive")
        # Nobody is there: it goes on trying until it is told to leave.
        with stranger.engine.popen_docker("swarm", "join", "--token", token, "10.99.0.250", stdout=-1, stderr=-2,
                                          text=True) as joining:
            wait_for(lambda: stranger.engine.get("/info")["Swarm"]["LocalNodeState"] == "pending", 5, "it joins")
            self.assertIn("already part of a swarm", stranger.docker("swarm", "init", check=False))
            stranger.docker("swarm", "leave")
            self.assertIn("left the swarm before it had joined", joining.communicate(timeout=10)[0])
        self.assertEqual(stranger.engine.get("/info")["Swarm"]["LocalNodeState"], "inactive")
        stranger.docker("swarm", "join", "--token", token, f"{self.manager.ip}:2377")


class NewClusterTest(Swarm):
    """Quorum lost for good: one manager goes on with all that was there."""
    hosts, managers = 3, 3

    def tearDown(self):
        pass

    def test_force_new_cluster(self):
        self.docker("network", "create", "--driver", "overlay", "--subnet", "10.77.0.0/24", "app")
        self.docker("service", "create", "--name=web", "--replicas=2", "-p", "8000:80", "nginx")
        for host in self.lab.hosts[1:]:
            self.lab.power_off(host)
        wait_for(lambda: "does not have a leader" in self.docker("node", "ls", check=False), 20, "the quorum is lost")
        self.docker("swarm", "init", "--force-new-cluster", "--advertise-addr", self.manager.ip)
        self.assertEqual([service["Spec"]["Name"] for service in self.manager.engine.get("/services")], ["web"])
        network, = json.loads(self.docker("network", "inspect", "app"))
        self.assertEqual(network["IPAM"]["Config"][0]["Subnet"], "10.77.0.0/24")
        self.running("web", 2)
        # Of the lost nodes' tasks the last word was that they run.
        said = wait_for(lambda: self.lab.client.curl(f"http://{self.manager.ip}:8000/", check=False, timeout=3), 30, "it answers")
        self.assertEqual(said.split()[1], self.lab.client.ip)


if __name__ == "__main__":
    sys.exit(unittest.main())
