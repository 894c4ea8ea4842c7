# SPDX-License-Identifier: BSD-2-Clause
"""
A node's tasks, by the library in agent/worker and the real crun; nobody leads it but this test.

    client1 knows no way to tasks
    host1: fairlead-worker, its state in /var/lib/fairlead
      task web.1   10.0.0.2/16, behind a veth, in a network namespace of its own
      ...
"""
import base64
import json
import os
import pathlib
import random
import subprocess
import sys
import textwrap
import threading
import time
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from lab import Lab, image, wait_for  # noqa: E402
import registries  # noqa: E402
from worker import API, Worker, new_id  # noqa: E402

SECOND = 10 ** 9
MIB = 1 << 20
SLEEP = ["sleep", "1000"]
# Ends at once when it is told to, as PID 1 only does with a handler.
PATIENT = ["sh", "-c", "trap 'exit 0' TERM; echo up; while :; do sleep 0.05; done"]


class Tasks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.lab = cls.enterClassContext(Lab(hosts=1, clients=1))
        cls.host = cls.lab.host(1)
        cls.worker = Worker(cls.host)
        cls.worker.load(image.busybox(pathlib.Path(cls.host.folder) / "web.tar", Volumes={"/data": {}}))
        cls.state = pathlib.Path(cls.host.folder) / "state"

    def tearDown(self):
        """Whatever a test did, nothing stays once the cluster has forgotten its tasks."""
        worker = self.worker
        worker.assign(complete=True)
        worker.orders.clear()
        wait_for(lambda: not self.leftovers(), 30, lambda: f"left: {self.leftovers()}")

    def leftovers(self):
        """What tasks have on a node: containers, namespaces, interfaces, files, mounts, cgroups."""
        return self.host.output(
            "ls /var/lib/fairlead/tasks /var/lib/fairlead/worker/tasks /run/fairlead/netns"
            " /run/fairlead/memory/files | grep -v : | grep .; ip -o link | grep -o ' fl[^@]*';"
            " grep -o '/var/lib/fairlead/tasks[^ ]*' /proc/self/mounts;"
            f" find /sys/fs/cgroup -mindepth 5 -path '*{self.lab.name}/host1/*' -type d; true")

    def says(self, task, **request):
        """What a task has said, standard output and error."""
        self.worker.send(logs={"subscription": 1, "request": {
            "stdout": True, "stderr": True, "task_ids": [task["id"]], **request}})
        text = ""
        while True:
            message = self.worker.wait(lambda line: "lines" in line)["lines"]
            text += "".join(line["data"] for line in message["lines"])
            if message.get("end"):
                return text

    def output(self, script, **options):
        """What a shell's script says in a task that runs to its end."""
        task = self.worker.order(args=["sh", "-c", script], **options)
        self.worker.assign(task)
        status = self.worker.reaches(task, "COMPLETE", "FAILED", "REJECTED")
        text = self.says(task) if status["container_status"]["container_id"] else ""
        self.assertEqual(status["state"], "COMPLETE", (status, text))
        return text.strip()

    def refused(self, **options):
        task = self.worker.order(**options)
        self.worker.assign(task)
        status = self.worker.reaches(task, "REJECTED", "RUNNING")
        self.assertEqual((status["state"], status["message"]), ("REJECTED", "preparing"))
        return status["err"]

    # -- users -----------------------------------------------------------------------------------
    def docker(self, *words):
        return self.host.output(["env", f"DOCKER_HOST=unix://{API}", "docker", *words])

    def test_users_look_into_a_task(self):
        task = self.worker.run(*SLEEP)
        container = self.worker.status(task)["container_status"]["container_id"]
        self.assertEqual(self.docker("ps", "--no-trunc", "--format", "{{.ID}} {{.Names}}"),
                         f"{container} web.1.{task['id']}")
        address = task["networks_attachments"][0]["addresses"][0].split("/")[0]
        self.assertEqual(self.docker("inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}",
                                     container[:12]), address)
        self.assertEqual(self.docker("ps", "-q", "--no-trunc", "--filter", "network=ingress"), container)
        self.assertIn(address, self.docker("exec", container, "ip", "addr"))

    def test_users_delete_containers_of_tasks(self):
        """The task fails, which is for its service to mend; then nothing of it is missed."""
        task = self.worker.run(*SLEEP)
        self.docker("rm", "-f", self.worker.status(task)["container_status"]["container_id"])
        self.assertEqual(self.worker.reaches(task, "FAILED")["container_status"]["exit_code"], 137)
        self.assertEqual(self.docker("ps", "-aq"), "")
        other = self.worker.run(*PATIENT)
        self.worker.desire("SHUTDOWN", other)
        self.worker.reaches(other, "SHUTDOWN", "COMPLETE")
        self.assertIn("Deleted Containers", self.docker("container", "prune", "-f"))
        self.worker.remove(task, other)

    # -- life ----------------------------------------------------------------------------------
    def test_life(self):
        task = self.worker.run(*PATIENT)
        status = self.worker.status(task)
        self.assertEqual((status["message"], status["healthy"]), ("started", True))
        self.assertEqual(len(status["container_status"]["container_id"]), 64)
        self.assertTrue(self.host.run(["test", "-d", f"/proc/{status['container_status']['pid']}"]))
        self.worker.desire("SHUTDOWN", task)
        status = self.worker.reaches(task, "SHUTDOWN")
        self.assertEqual((status["message"], status["container_status"]["exit_code"]), ("shutdown", 0))
        self.assertEqual(self.worker.states(task),
                         ["ACCEPTED", "PREPARING", "READY", "STARTING", "RUNNING", "SHUTDOWN"])
        self.assertEqual(self.says(task), "up\n")

    def test_says_again_what_a_restored_manager_has_missed(self):
        """The backup is from when the task ran, or had yet to begin."""
        ended, runs = self.worker.run(*PATIENT), self.worker.run(*SLEEP)
        self.worker.desire("SHUTDOWN", ended)
        self.worker.reaches(ended, "SHUTDOWN")
        before = self.worker.status(ended), self.worker.status(runs)
        self.worker.statuses.clear()
        ended.update(desired_state="RUNNING", status={"state": "RUNNING"})
        runs["status"] = {"state": "PREPARING"}
        self.worker.assign(ended, runs, complete=True)
        self.assertEqual((self.worker.reaches(ended, "SHUTDOWN"), self.worker.reaches(runs, "RUNNING")), before)

    def test_places_of_its_own_containers_are_no_tasks(self):
        """A leader of the release before assigns them all the same."""
        place = self.worker.order()
        place.update(service_id="", service_name="", spec={"network_attachment_spec": {"container_id": "box"}})
        self.worker.assign(place)
        self.worker.run(*SLEEP)
        self.assertEqual(self.worker.states(place), [])

    def test_ready_until_it_is_its_turn(self):
        task = self.worker.order(desired="READY", args=SLEEP)
        self.worker.assign(task)
        self.assertEqual(self.worker.reaches(task, "READY")["message"], "prepared")
        self.worker.desire("RUNNING", task)
        self.worker.reaches(task, "RUNNING")

    def test_ends(self):
        for script, state, message, error in (("exit 0", "COMPLETE", "finished", None),
                                              ("exit 3", "FAILED", "started", "task: non-zero exit (3)")):
            task = self.worker.order(args=["sh", "-c", f"sleep 0.1; {script}"])
            self.worker.assign(task)
            status = self.worker.reaches(task, "COMPLETE", "FAILED")
            self.assertEqual((status["state"], status["message"], status.get("err")), (state, message, error))

    def test_programs_that_are_none(self):
        task = self.worker.order(args=["/bin/absent"])
        self.worker.assign(task)
        status = self.worker.reaches(task, "FAILED")
        self.assertEqual((status["message"], status["container_status"]["exit_code"]), ("starting", 127))
        self.assertIn("starting container failed", status["err"])

    def test_stop_signal_and_grace(self):
        deaf = ["sh", "-c", "trap '' TERM; trap 'exit 7' USR1; echo up; while :; do sleep 0.05; done"]
        heard = self.worker.run(*deaf, stop_signal="SIGUSR1")
        killed = self.worker.run(*deaf, stop_grace_period=SECOND // 5)
        for task, code in ((heard, 7), (killed, 137)):
            wait_for(lambda: self.says(task) == "up\n", 10, "its traps are set")
            self.worker.desire("SHUTDOWN", task)
            self.assertEqual(self.worker.reaches(task, "SHUTDOWN")["container_status"]["exit_code"], code)

    def test_stopped_before_it_runs(self):
        task = self.worker.order(args=SLEEP)
        self.worker.assign(task)
        self.worker.desire("SHUTDOWN", task)
        self.worker.reaches(task, "SHUTDOWN")

    # -- images --------------------------------------------------------------------------------
    def test_no_such_image(self):
        self.assertEqual(self.refused(image="127.0.0.1:9/nosuch:1"), "No such image: 127.0.0.1:9/nosuch:1")
        self.assertIn("invalid reference format", self.refused(image="UPPER"))

    def test_loaded_image_whose_digest_only_the_cluster_knows(self):
        self.worker.run(*SLEEP, image="web:1@sha256:" + "ab" * 32)

    def test_pulled_once_for_all_who_wait(self):
        """A registry that says who asked for what: two requests for a manifest are one pull."""
        server = textwrap.dedent("""
            import http.server
            class Registry(http.server.BaseHTTPRequestHandler):
                def do_GET(self):
                    print(self.path, self.headers.get("Authorization"), flush=True)
                    self.send_response(404)
                    self.end_headers()
                    self.wfile.write(b'{"errors":[{"code":"MANIFEST_UNKNOWN","message":"no such thing"}]}')
                def log_message(self, *words): pass
            server = http.server.HTTPServer(("127.0.0.1", 5001), Registry)
            print("ready", flush=True)
            server.serve_forever()""")
        credentials = base64.urlsafe_b64encode(json.dumps({"username": "me", "password": "pass"}).encode()).decode()
        with self.host.popen(["python3", "-c", server], stdout=subprocess.PIPE, text=True) as registry:
            self.assertEqual(registry.stdout.readline(), "ready\n")
            tasks = [self.worker.order(f"web.{slot}", image="127.0.0.1:5001/x:1", pull_options=credentials)
                     for slot in range(1, 6)]
            self.worker.assign(*tasks)
            for task in tasks:
                self.assertIn("manifest for 127.0.0.1:5001/x:1 not found: manifest unknown: no such thing",
                              self.worker.reaches(task, "REJECTED")["err"])
            registry.kill()
            basic = base64.b64encode(b"me:pass").decode()
            self.assertEqual(registry.stdout.read().count(f"/v2/x/manifests/1 Basic {basic}\n"), 1)

    def registry(self, answers):
        """The name of web at a registry with these answers."""
        return f"127.0.0.1:{registries.serve(self, self.host, answers)}/web"

    def content(self, name):
        return self.output("cat /content || echo none", image=name)

    def test_tag_that_has_moved(self):
        """A tag is asked for at each task; what it stood for is taken where the registry fails."""
        answers, _ = registries.made("first", below=image.busybox_entries())
        name = f"{self.registry(answers)}:1"
        self.assertEqual(self.content(name), "first")
        answers.update(registries.made("second", below=image.busybox_entries())[0])
        self.assertEqual(self.content(name), "second")
        answers.clear()
        self.assertEqual(self.content(name), "second")

    def test_digest_is_asked_for_once(self):
        answers, manifest = registries.made("pinned", below=image.busybox_entries())
        name = f"{self.registry(answers)}:1@{image.digest(manifest)}"
        self.assertEqual(self.content(name), "pinned")
        asked = []
        answers[f"/v2/web/manifests/{image.digest(manifest)}"] = lambda headers: asked.append(headers)
        self.assertEqual(self.content(name), "pinned")
        self.assertEqual(asked, [])

    def test_registry_that_hangs(self):
        """Holds up nobody for long who has the image."""
        answers, manifest = registries.made("here", below=image.busybox_entries())
        name = f"{self.registry(answers)}:1"
        self.assertEqual(self.content(name), "here")
        over = threading.Event()
        self.addCleanup(over.set)
        answers["/v2/web/manifests/1"] = lambda headers: over.wait(600) and None
        self.assertEqual(self.content(name), "here")

    # -- health --------------------------------------------------------------------------------
    def test_runs_when_it_is_healthy(self):
        check = {"test": ["CMD-SHELL", "test -e /tmp/fit"], "interval": SECOND // 10}
        task = self.worker.order(args=["sh", "-c", "sleep 0.5; touch /tmp/fit; sleep 1000"],
                                 healthcheck={**check, "retries": 1000})
        self.worker.assign(task)
        self.assertFalse(self.worker.reaches(task, "STARTING")["healthy"])
        self.assertTrue(self.worker.reaches(task, "RUNNING")["healthy"])

    def test_is_looked_at_more_often_while_it_starts(self):
        task = self.worker.order(args=SLEEP, healthcheck={
            "test": ["CMD", "true"], "interval": 3600 * SECOND, "start_period": 600 * SECOND, "start_interval": SECOND // 10})
        self.worker.assign(task)
        self.assertTrue(self.worker.reaches(task, "RUNNING")["healthy"])

    def test_unhealthy_has_failed(self):
        task = self.worker.order(args=SLEEP, stop_grace_period=SECOND // 10, healthcheck={
            "test": ["CMD", "false"], "interval": SECOND // 10, "retries": 2})
        self.worker.assign(task)
        status = self.worker.reaches(task, "FAILED")
        self.assertEqual((status["message"], status["err"]),
                         ("starting", "task: non-zero exit (137): dockerexec: unhealthy container"))

    # -- what a task is given ------------------------------------------------------------------
    def test_environment_and_names(self):
        script = "echo $A $SLOT; hostname; pwd; id -u; cat /etc/hosts"
        text = self.output(script, name="web.4", env=["A=1", "SLOT={{.Task.Slot}}"], dir="/www", user="web",
                           hostname="{{.Service.Name}}-{{.Node.Hostname}}", hosts=["1.2.3.4 far"])
        self.assertEqual(text.splitlines()[:4], ["1 4", "web-host1", "/www", "1000"])
        self.assertIn("1.2.3.4\tfar", text)

    def test_host_gateway(self):
        """A task reaches what listens on its node by the name that extra_hosts gives it."""
        server = self.host.popen(["busybox", "httpd", "-f", "-p", "8099", "-h", "/etc"])
        self.addCleanup(lambda: (server.kill(), server.wait()))
        wait_for(lambda: self.host.run(["curl", "-s", "http://127.0.0.1:8099/hostname"], check=False).returncode == 0,
                 10, "the node's server")
        script = "grep host.docker.internal /etc/hosts; wget -q -O /dev/null http://host.docker.internal:8099/hostname && echo reached"
        for network in (True, False):
            with self.subTest(network=network):
                self.assertEqual(self.output(script, hosts=["host-gateway host.docker.internal"], network=network),
                                 f"{self.host.ip}\thost.docker.internal\nreached")

    def test_container_is_found_by_its_labels(self):
        task = self.worker.run(*SLEEP, labels=[{"key": "mine", "value": "1"}])
        event = self.worker.wait(lambda line: line.get("action") == "start")
        name = f"web.1.{task['id']}"
        self.assertEqual(event["attributes"], {
            "mine": "1", "name": name, "image": "web:1", "com.docker.swarm.node.id": "node1",
            "com.docker.swarm.service.id": "webid", "com.docker.swarm.service.name": "web",
            "com.docker.swarm.task": "", "com.docker.swarm.task.id": task["id"],
            "com.docker.swarm.task.name": name})

    def test_secrets_and_configs(self):
        worker = self.worker
        secret = {"id": new_id(), "spec": {"name": "pass", "data": "tomato-4711"}}
        config = {"id": new_id(), "spec": {"name": "conf", "data": "listen 80;"}}
        task = worker.order(
            args=["sh", "-c", "cat /run/secrets/pass /etc/app.conf; stat -c ' %u %g %a' /run/secrets/pass"
                  " /etc/app.conf; echo x > /run/secrets/pass; grep -c /run/secrets/pass /proc/mounts"],
            secrets=[{"secret_id": secret["id"], "secret_name": "pass",
                      "file": {"name": "pass", "uid": "1000", "gid": "1001", "mode": 0o400}}],
            configs=[{"config_id": config["id"], "config_name": "conf",
                      "file": {"name": "/etc/app.conf", "uid": "0", "gid": "0", "mode": 0o444}}])
        worker.assign(task, secrets=[secret], configs=[config])
        worker.reaches(task, "COMPLETE")
        text = self.says(task)
        self.assertIn("tomato-4711listen 80; 1000 1001 400\n 0 0 444\n", text)
        self.assertIn("Read-only file system", text)
        template = {"name": "golang"}
        config["spec"] = {"name": "conf", "templating": template,
                          "data": 'of {{.Service.Name}}: {{env "A"}}{{if secret "pass"}} {{secret "pass"}}{{end}}'}
        secret["spec"]["templating"] = template
        secret["spec"]["data"] += "{{.Task.Slot}}"
        task = worker.order(
            args=["cat", "/conf", "/run/secrets/pass"], env=["A=x=1"],
            secrets=[{"secret_id": secret["id"], "secret_name": "pass", "file": {"name": "pass"}}],
            configs=[{"config_id": config["id"], "config_name": "conf", "file": {"name": "conf"}}])
        worker.assign(task, secrets=[secret], configs=[config])
        worker.reaches(task, "COMPLETE")
        self.assertEqual(self.says(task), "of web: x=1 tomato-4711{{.Task.Slot}}tomato-47111")
        task = worker.order(args=["cat", "/run/beside"], secrets=[
            {"secret_id": secret["id"], "secret_name": "pass", "file": {"name": "../beside"}}])
        worker.assign(task, secrets=[secret])
        worker.reaches(task, "COMPLETE")
        self.assertEqual(self.says(task), "tomato-47111")
        # Not even after a mistake in the file system's layers is it to be found on a disk.
        self.host.run("! grep -r tomato-4711 /var/lib/fairlead --include='*[!g]'")
        self.assertIn("secret reference lost not found",
                      self.refused(secrets=[{"secret_id": "lost", "secret_name": "lost"}]))

    def test_mounts(self):
        folder = pathlib.Path(self.host.folder)
        (folder / "given").write_text("from the host\n")
        mounts = [{"type": "BIND", "source": str(folder), "target": "/host", "read_only": True},
                  {"type": "VOLUME", "source": "v{{.Task.Slot}}", "target": "/data"},
                  {"type": "TMPFS", "target": "/cache", "tmpfs_options": {"size_bytes": MIB}}]
        text = self.output("cat /host/given /data/seed; df -k /cache | tail -1 | awk '{print $2}'", mounts=mounts)
        self.assertEqual(text, "from the host\nfrom the image\n1024")
        self.assertTrue((self.state / "volumes/v1/_data/seed").exists())
        self.assertIn("bind source path does not exist", self.refused(
            mounts=[{"type": "BIND", "source": "/absent", "target": "/x"}]))
        below = folder / "below"
        below.mkdir()
        self.host.run(["mount", "-t", "tmpfs", "below", below])
        self.addCleanup(self.host.run, ["umount", below])
        for options, written in (({}, "no"), ({"read_only_non_recursive": True}, "yes"), ({"read_only_force_recursive": True}, "no")):
            with self.subTest(options):
                self.assertEqual(self.output("touch /host/x 2>/dev/null && echo wrong; touch /host/below/x 2>/dev/null && echo yes || echo no",
                                             mounts=[{**mounts[0], "bind_options": options}]), written)
        made = folder / "made/below"
        self.output("touch /x/here", mounts=[{"type": "BIND", "source": str(made), "target": "/x",
                                              "bind_options": {"create_mountpoint": True}}])
        self.assertTrue((made / "here").exists())
        self.assertIn("not supported", self.refused(mounts=[{"type": "CLUSTER", "target": "/x"}]))

    def test_mounts_that_come_later(self):
        """Of a bind that is a slave; its root has to be one, too."""
        self.host.run("mkdir -p /run/outer && mount --bind /run/outer /run/outer && mount --make-shared /run/outer")
        self.addCleanup(self.host.run, "umount -R /run/outer")
        for propagation, seen in (("RSLAVE", "0"), ("RPRIVATE", "1")):
            with self.subTest(propagation):
                task = self.worker.run(*SLEEP, mounts=[{
                    "type": "BIND", "source": "/run/outer", "target": "/inner", "bind_options": {"propagation": propagation}}])
                self.host.run("mkdir -p /run/outer/x && mount -t tmpfs tmpfs /run/outer/x && touch /run/outer/x/y")
                container = self.worker.status(task)["container_status"]["container_id"]
                self.assertEqual(self.docker("exec", container, "sh", "-c", "test -e /inner/x/y; echo $?"), seen)
                self.host.run("umount /run/outer/x")

    def test_volumes(self):
        """What the image calls a volume is one, and an empty volume is filled from the image."""
        script = "grep -c ' /data ' /proc/self/mountinfo; cat /data/seed; rm /data/seed"
        self.assertEqual(self.output(script), "1\nfrom the image")
        (self.state / "volumes/empty/_data").mkdir(parents=True)
        mounts = [{"type": "VOLUME", "source": name, "target": "/data", "volume_options": {
            "labels": [{"key": "of", "value": "{{.Service.Name}}"}]}} for name in ("empty", "labelled")]
        for mount in mounts:
            self.assertEqual(self.output(script, mounts=[mount]), "1\nfrom the image")
        self.assertEqual(json.loads((self.state / "volumes/labelled/labels.json").read_text()), {"of": "web"})

    def test_volumes_that_lie_elsewhere(self):
        """As NFS: mounted by the node; what it forbids there, it forbids in the container."""
        def volume(target, **options):
            driver = {"name": "local", "options": [{"key": key, "value": value} for key, value in options.items()]}
            return {"type": "VOLUME", "source": "of" + target[1:], "target": target,
                    "volume_options": {"driver_config": driver}}
        folder = pathlib.Path(self.host.folder) / "elsewhere"
        folder.mkdir()
        (folder / "file").write_text("there\n")
        mounts = [volume("/tmpfs", type="tmpfs", device="tmpfs", o="size=1m,noexec,uid=1000"),
                  volume("/bind", type="none", device=str(folder), o="bind,ro")]
        text = self.output("grep ' /tmpfs ' /proc/self/mounts; stat -c %u /tmpfs; cat /bind/file; touch /bind/x 2>&1 || echo no",
                           mounts=mounts)
        self.assertRegex(text, "(?s)^tmpfs /tmpfs tmpfs rw,noexec,.*size=1024k.*\n1000\nthere\n.*\nno$")
        self.tearDown()
        self.assertTrue((folder / "file").exists())
        self.assertRegex(self.refused(mounts=[volume("/x", type="nfs", device=":/x", o="addr=127.0.0.1")]),
                         "error while mounting volume '.*': failed to mount local volume: mount :/x:")
        self.assertEqual(self.refused(mounts=[volume("/y", typ="nfs")]), 'create ofy: invalid option: "typ"')

    def test_privileges(self):
        script = "id -G; grep -c 'NoNewPrivs.*1' /proc/self/status; cat /proc/1/oom_score_adj; mkdir /tmp/x || echo no"
        profile = {"defaultAction": "SCMP_ACT_ALLOW",
                   "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]}
        text = self.output(script, groups=["extra", "77"], oom_score_adj=300, privileges={
            "no_new_privileges": True, "seccomp": {"mode": "CUSTOM", "profile": json.dumps(profile)}})
        self.assertEqual([line for line in text.splitlines() if "mkdir" not in line], ["0 77 1002", "1", "300", "no"])

    def test_log_attributes(self):
        """For who collects logs from the files."""
        options = {"labels": "mine,absent", "env-regex": "^(LOGGED|O.*)$", "tag": "{{.Name}}|{{.ImageName}}"}
        task = self.worker.order(args=["echo", "heard"], env=["LOGGED=1", "ODD=2", "NOT=3"],
                                 labels=[{"key": "mine", "value": "a\"b"}])
        task["log_driver"] = {"name": "json-file",
                              "options": [{"key": key, "value": value} for key, value in options.items()]}
        self.worker.assign(task)
        container = self.worker.reaches(task, "COMPLETE")["container_status"]["container_id"]
        line = json.loads((self.state / f"tasks/{container}/{container}-json.log").read_text())
        self.assertEqual(line["attrs"], {"mine": 'a"b', "LOGGED": "1", "ODD": "2", "tag": f"web.1.{task['id']}|web:1"})
        self.assertEqual(self.says(task), "heard\n")
        self.assertEqual(json.loads(self.docker("inspect", "-f", "{{json .HostConfig.LogConfig}}", container)),
                         {"Type": "json-file", "Config": options})
        self.assertEqual(self.docker("logs", "--details", container),
                         f"LOGGED=1,ODD=2,mine=a%22b,tag=web.1.{task['id']}%7Cweb%3A1 heard")

    def test_logs_that_are_sent_away(self):
        """To a receiver of this test's, in the host's own /run or on its loopback; `docker logs` has them as well."""
        script = """if True:
            import os, socket, sys
            at = sys.argv[1]
            if at.startswith("/"):
                os.makedirs(os.path.dirname(at), exist_ok=True)
            heard = socket.socket(socket.AF_UNIX if at.startswith("/") else socket.AF_INET, socket.SOCK_DGRAM)
            heard.bind(at if at.startswith("/") else ("127.0.0.1", int(at)))
            print("ready", flush=True)
            print(heard.recv(65536), flush=True)"""
        for driver, at, options, says in (
                ("journald", "/run/systemd/journal/socket", {"labels": "mine"}, r"\\nMINE\\n.*yours\\n.*MESSAGE\\n.*heard"),
                ("syslog", "5514", {"syslog-address": "udp://localhost:5514", "tag": "{{.Name}}"}, r"<30>.* web\.1\..*\[\d+\]: heard"),
                ("syslog", "/run/x/log", {"syslog-address": "unixgram:///run/x/log", "cache-disabled": "true"}, ": heard"),
                ("gelf", "12201", {"gelf-address": "udp://127.0.0.1:12201"}, '"short_message":"heard"')):
            with self.subTest(driver, at=at), self.host.popen(["python3", "-c", script, at], stdout=subprocess.PIPE,
                                                              text=True) as receiver:
                self.assertEqual(receiver.stdout.readline(), "ready\n")
                task = self.worker.order(args=["echo", "heard"], labels=[{"key": "mine", "value": "yours"}])
                task["log_driver"] = {"name": driver, "options": [{"key": key, "value": value} for key, value in options.items()]}
                self.worker.assign(task)
                container = self.worker.reaches(task, "COMPLETE")["container_status"]["container_id"]
                self.assertRegex(receiver.stdout.readline(), says)
                self.assertEqual(self.docker("logs", container), "" if "cache-disabled" in options else "heard")
                self.assertEqual(self.docker("inspect", "-f", "{{.HostConfig.LogConfig.Type}}", container), driver)

    def test_no_log(self):
        task = self.worker.order(args=["echo", "unheard"])
        task["log_driver"] = {"name": "none"}
        self.worker.assign(task)
        self.worker.reaches(task, "COMPLETE")
        self.assertEqual(self.says(task), "")
        self.host.run("! grep -r unheard /var/lib/fairlead/tasks --include='*.log'")

    def test_standard_input(self):
        """Nobody writes there: it ends at once, or never."""
        self.assertEqual(self.output("cat; echo ended"), "ended")
        self.assertEqual(self.output("timeout 0.3 cat 2>/dev/null; echo $?", open_stdin=True).split()[-1], "143")

    def test_limits(self):
        limits = {"resources": {"limits": {"memory_bytes": 32 * MIB, "pids": 20, "nano_cpus": SECOND // 2}}}
        task = self.worker.run(*SLEEP, spec=limits, ulimits=[
            {"name": "nofile", "soft": 100, "hard": 200}, {"name": "core", "soft": 7, "hard": -1}])
        pid = self.worker.status(task)["container_status"]["pid"]
        limits = self.host.output(f"cat /proc/{pid}/limits")
        self.assertRegex(limits, r"Max open files +100 +200")
        self.assertRegex(limits, r"Max core file size +7 +unlimited")
        group = f"{self.lab.name}/host1/{self.worker.status(task)['container_status']['container_id']}"
        self.assertEqual(self.host.output(f"cat /sys/fs/cgroup/memory/{group}/memory.limit_in_bytes"
                                          f" || cat /sys/fs/cgroup/{group}/memory.max"), str(32 * MIB))
        swap = f"/sys/fs/cgroup/memory/{group}/memory.memsw.limit_in_bytes"  # version 1 counts both together
        if self.host.run(["test", "-e", swap], check=False).returncode == 0:
            self.assertEqual(self.host.output(["cat", swap]), str(64 * MIB))

    # -- network -------------------------------------------------------------------------------
    def test_network(self):
        server = self.worker.order(args=["httpd", "-f", "-h", "/www"])
        server["endpoint"] = {"ports": [{"target_port": 80, "published_port": 8000}]}
        self.worker.assign(server)
        self.worker.reaches(server, "STARTING")
        address = self.host.output(f"ip route show dev fl{server['id'][:12]}0").split()[0]  # node-local
        wait_for(lambda: self.host.run(["curl", "-s", f"http://{address}/"], check=False).stdout == "hello\n",
                 10, "the node reaches its task")
        text = self.output(f"wget -q -O - http://{address}/; cat /sys/class/net/eth0/mtu /sys/class/net/eth0/address;"
                           " ping -c 1 127.0.0.1 | grep -c from", name="other.1")
        own = list(self.worker.orders.values())[-1]["networks_attachments"][0]["mac"][4:]
        self.assertEqual(text.splitlines(),
                         ["hello", "1450", ":".join(own[at:at + 2] for at in range(0, 12, 2)), "1"])

    def test_a_link_of_an_attempt_before(self):
        """The kernel may take its time to remove what a killed agent had begun."""
        task = self.worker.order(args=PATIENT)
        self.host.run(f"ip link add fl{task['id'][:12]}0 type veth")
        self.worker.assign(task)
        self.worker.reaches(task, "RUNNING")

    def test_way_out(self):
        """A task reaches who knows nothing of its address, with a network of the cluster and without."""
        script = f"for i in $(seq 50); do ping -c 1 -W 1 {self.lab.client.ip} >/dev/null && exit; done; exit 1"
        self.output(script)
        self.output(f"ip route | grep -q 'default via 172.17.0.1 dev eth0' && {script}", network=False)

    def test_name_servers(self):
        """What a task is given of the node's (agent/dns/resolver.h): never its loopback, which it cannot reach."""
        public = "nameserver 8.8.8.8\nnameserver 8.8.4.4"
        resolved = {"/run/systemd/resolve/resolv.conf": "nameserver 10.7.7.7\nnameserver 2001:db8::7\nsearch lan corp.example\n"}
        stub = "nameserver 127.0.0.53\noptions edns0 trust-ad\nsearch lan\n"
        for own, others, wanted in (
                ("domain old\nnameserver 10.1.1.1 # first\n;nameserver 10.1.1.9\nsearch a b\noptions timeout:1 rotate\n", {},
                 "search a b\nnameserver 10.1.1.1\noptions timeout:1 rotate"),
                (stub, resolved, "search lan corp.example\nnameserver 10.7.7.7\nnameserver 2001:db8::7"),
                ("nameserver ::1\nnameserver 127.0.0.1\nsearch x\n", {"/run/dnsmasq/resolv.conf": "nameserver 10.8.8.8\n"},
                 "nameserver 10.8.8.8"),
                ("nameserver ::1\nnameserver 127.0.0.1\nsearch x\n", {}, f"search x\n{public}"),
                ("nameserver 2001:db8::1\nnameserver fe80::1%eth0\n", {}, f"{public}\nnameserver 2001:db8::1"),
                ("nameserver 2001:db8::1\nnameserver 127.0.0.53\nnameserver 10.2.2.2\n", resolved,
                 "nameserver 10.2.2.2\nnameserver 2001:db8::1"),
                ("", {}, public)):
            with self.subTest(own=own, others=others):
                self.host.run("rm -rf /run/systemd/resolve /run/dnsmasq")
                for path, text in {"/etc/resolv.conf": own, **others}.items():
                    self.host.run(f"mkdir -p $(dirname {path}); cat > {path}", input=text)
                self.assertEqual(self.output("cat /etc/resolv.conf"), wanted)
        self.host.run("cat > /etc/resolv.conf", input=stub)
        self.assertEqual(self.output("cat /etc/resolv.conf", dns_config={"nameservers": ["10.3.3.3"], "search": ["."]}),
                         "nameserver 10.3.3.3\noptions edns0 trust-ad")

    def test_networks_of_the_node(self):
        host = {"id": "hostid", "spec": {"name": "host", "driver_configuration": {"name": "host"}}}
        none = {"id": "noneid", "spec": {"name": "none", "driver_configuration": {"name": "null"}}}
        interfaces = {}
        for network in (host, none):
            task = self.worker.order(args=["ls", "/sys/class/net"], network=False)
            task["networks_attachments"] = [{"network_id": network["id"]}]
            self.worker.assign(task, networks=[network])
            self.worker.reaches(task, "COMPLETE")
            interfaces[network["spec"]["name"]] = self.says(task).split()
        self.assertEqual(interfaces, {"host": ["eth0", "lo"], "none": ["lo"]})
        task = self.worker.order(args=SLEEP)  # as with a port of the mesh: it is on the ingress network, too
        task["networks_attachments"].append({"network_id": host["id"]})
        self.worker.assign(task, networks=[host])
        self.assertEqual(self.worker.reaches(task, "REJECTED", "RUNNING").get("err"),
                         "container cannot be disconnected from host network or connected to host network")

    def test_network_that_was_to_be_encrypted(self):
        """As an earlier release stored it: the node says once that it is not."""
        secret = {"id": "secretnetwork", "spec": {"name": "safe", "driver_configuration": {
            "name": "overlay", "options": [{"key": "encrypted", "value": ""}]}}}
        self.worker.assign(networks=[secret])
        self.worker.assign(networks=[secret])
        self.worker.run(*SLEEP)
        said = [line["said"] for line in self.worker.seen if "network safe is not encrypted" in line.get("said", "")]
        self.assertEqual(len(said), 1, said)

    def test_many_at_once(self):
        tasks = [self.worker.order(f"web.{slot}", args=SLEEP) for slot in range(1, 21)]
        self.worker.assign(*tasks)
        for task in tasks:
            self.worker.reaches(task, "RUNNING")

    # -- logs ----------------------------------------------------------------------------------
    def test_logs_followed_also_of_tasks_that_come_later(self):
        script = "for i in 1 2 3; do echo $0 $i; sleep 0.05; done; sleep 1000"
        self.worker.run("sh", "-c", script, "early", name="talk.1")
        self.worker.send(logs={"subscription": 7, "request": {
            "stdout": True, "stderr": True, "follow": True, "service_ids": ["talkid"]}})
        self.worker.run("sh", "-c", script, "late", name="talk.2")
        lines = {f"{who} {number}\n" for who in ("early", "late") for number in (1, 2, 3)}

        def heard(message):
            for line in message.get("lines", {}).get("lines", ()):
                lines.discard(line["data"])
            return not lines
        for message in self.worker.seen:
            heard(message)
        if lines:
            self.worker.wait(heard)

    def test_logs_as_their_reader_takes_them(self):
        """What the task says meanwhile is for those who follow: without that there may be no end."""
        task = self.worker.run("sh", "-c", "seq 1000; until test -e /tmp/more; do sleep 0.05; done; seq 1000; sleep 1000")
        status = self.worker.status(task)["container_status"]
        path = self.docker("inspect", "-f", "{{.LogPath}}", status["container_id"])
        wait_for(lambda: self.host.output(["wc", "-l", path]).startswith("1000 "), 30, "its first lines")
        said, end = [], False
        self.worker.send(room=1)
        self.addCleanup(self.worker.send, room=1 << 40)
        self.worker.send(logs={"subscription": 1, "request": {"stdout": True, "task_ids": [task["id"]]}})
        while not end:
            message = self.worker.wait(lambda line: "lines" in line)["lines"]
            said += [line["data"] for line in message["lines"]]
            end = message.get("end")
            self.host.run(f"touch /proc/{status['pid']}/root/tmp/more")
            wait_for(lambda: self.host.output(["wc", "-l", path]).startswith("2000 "), 30, "more lines")
            self.worker.send(room=1)
        self.assertEqual(said, [f"{number}\n" for number in range(1, 1001)])

    def test_others_are_answered_while_a_long_log_is_read(self):
        """A hole makes it so long that its end is none to wait for."""
        task = self.worker.order(args=["echo", "said"])
        self.worker.assign(task)
        self.worker.reaches(task, "COMPLETE")
        container = self.worker.status(task)["container_status"]["container_id"]
        path = self.docker("inspect", "-f", "{{.LogPath}}", container)
        size = self.host.output(["stat", "-c", "%s", path])
        self.host.run(["truncate", "-s", "1T", path])
        self.worker.send(logs={"subscription": 1, "request": {
            "stdout": True, "since": 4 * 10 ** 18, "task_ids": [task["id"]]}})
        for _ in range(3):
            self.assertIn(container, self.docker("ps", "-aq", "--no-trunc"))
        self.host.run(["truncate", "-s", size, path])
        self.assertEqual(self.worker.wait(lambda line: "lines" in line)["lines"]["lines"], [])

    # -- the agent's own death -----------------------------------------------------------------
    def test_adopted(self):
        worker = self.worker
        stays = worker.run(*PATIENT)
        ends = worker.run("sh", "-c", "while ! test -e /tmp/end; do sleep 0.05; done; exit 5")
        waits = worker.order(desired="READY", args=SLEEP)
        worker.assign(waits)
        worker.reaches(waits, "READY")
        pid = worker.status(ends)["container_status"]["pid"]
        worker.kill()
        self.host.run(f"touch /proc/{pid}/root/tmp/end")
        wait_for(lambda: self.host.run(f"test -d /proc/{pid}", check=False).returncode, 10, "it has ended")
        before = worker.status(stays)
        worker.statuses.clear()
        worker.start()
        self.assertEqual(worker.reaches(ends, "FAILED")["err"], "task: non-zero exit (5)")
        self.assertEqual(worker.reaches(stays, "RUNNING")["container_status"], before["container_status"])
        worker.desire("RUNNING", waits)
        worker.reaches(waits, "RUNNING")
        worker.desire("SHUTDOWN", stays)
        self.assertEqual(worker.reaches(stays, "SHUTDOWN")["container_status"]["exit_code"], 0)

    def test_killed_at_any_moment(self):
        seed = int(os.environ.get("FL_SEED", random.randrange(1 << 32)))
        chance = random.Random(seed)
        worker = self.worker
        with self.subTest(seed=seed):
            for _ in range(8):
                tasks = [worker.order(f"web.{slot}", args=PATIENT) for slot in (1, 2, 3)]
                worker.assign(*tasks)
                time.sleep(chance.uniform(0, 0.4))
                worker.kill()
                worker.start()
                # What it may not have read before its death; the session says everything again.
                worker.assign(*worker.orders.values())
                for task in tasks:
                    worker.reaches(task, "RUNNING")
                worker.desire("SHUTDOWN", *tasks)
                time.sleep(chance.uniform(0, 0.4))
                worker.kill()
                worker.start()
                worker.assign(*worker.orders.values())
                for task in tasks:
                    worker.reaches(task, "SHUTDOWN")

    def test_leaves_in_order(self):
        task = self.worker.run(*SLEEP)
        self.assertEqual(self.worker.stop(), 0)
        self.worker.statuses.clear()
        self.worker.start()
        self.worker.reaches(task, "RUNNING")


class Published(unittest.TestCase):
    """With a data plane: ports that lead to the tasks of this node."""

    def test_host_mode(self):
        with Lab(hosts=1, clients=1) as lab:
            host, client = lab.host(1), lab.client
            worker = Worker(host, uplink="eth0")
            worker.load(image.busybox(pathlib.Path(host.folder) / "web.tar"))
            address = int.from_bytes(bytes(map(int, host.ip.split("."))), "little")
            worker.send(mesh={
                "version": 1, "complete": True, "key": "hex:" + "0f" * 16, "vni": 4096, "vxlan_port": 4789,
                "nodes": [{"id": worker.node, "name": host.name, "vtep": address, "addresses": [address]}]})
            named, chosen = ({"ports": [{"protocol": "TCP", "target_port": 80, "publish_mode": "HOST", **port}]}
                             for port in ({"published_port": 8005}, {}))
            tasks = []
            for number, endpoint in enumerate((named, chosen, chosen), 1):
                task = worker.order(f"web.{number}", args=["httpd", "-f", "-h", "/www"], network=number == 2)
                task["endpoint"] = endpoint
                worker.assign(task)
                worker.reaches(task, "RUNNING", "FAILED")
                tasks.append(task)
            ports = [worker.status(task)["port_status"]["ports"][0]["published_port"] for task in tasks]
            self.assertEqual(ports, [8005, 32768, 32769])
            for port in ports:
                wait_for(lambda: client.curl(f"http://{host.ip}:{port}/", check=False) == "hello\n", 10,
                         f"port {port} answers")
            again = worker.order("web.4", args=SLEEP)
            again["endpoint"] = named
            worker.assign(again)
            self.assertIn("port is already allocated", worker.reaches(again, "FAILED")["err"])
            worker.kill()  # the data plane outlives it
            self.assertEqual(client.curl(f"http://{host.ip}:8005/"), "hello\n")
            worker.start(uplink="eth0")
            worker.desire("SHUTDOWN", *tasks)
            worker.reaches(tasks[0], "SHUTDOWN")
            wait_for(lambda: not client.curl(f"http://{host.ip}:8005/", "-m1", check=False), 10, "it is gone")
            worker.stop()


if __name__ == "__main__":
    unittest.main()
