#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""What goes to containers and comes from them: exec, attach, cp, export: streams_test.py FAIRLEADD."""
import base64
import hashlib
import io
import json
import pathlib
import sys
import tarfile
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from box import BoxTest, Connection, Wire, eventually, frames, main  # noqa: E402


class StreamsTest(BoxTest):
    def wire(self, target):
        wire = Wire(self.node, target)
        self.addCleanup(wire.close)
        return wire

    # -- exec ------------------------------------------------------------------------------------
    def exec(self, name, *words, **options):
        return self.node.post(f"/containers/{name}/exec", {"AttachStdout": True, "AttachStderr": True, "Cmd": words, **options}, 201)["Id"]

    def test_exec(self):
        made = self.once("host", "sleep", "1000", Env=["A=1"])
        events = self.events()
        one = self.exec("host", "sh", "-c", "echo out $A $B $PWD; id -u; echo err >&2; exit 3", Env=["B=2"], WorkingDir="/data", User="web")
        before = self.node.get(f"/exec/{one}/json")
        self.assertEqual((before["Running"], before["ExitCode"], before["ContainerID"]), (False, None, made))
        wire = self.wire(f"/exec/{one}/start")
        self.assertEqual((wire.status, wire.headers["content-type"]), (101, "application/vnd.docker.multiplexed-stream"))
        self.assertEqual(wire.rest(), ("out 1 2 /data\n1000\n", "err\n"))
        shown = self.node.get(f"/exec/{one}/json")
        self.assertGreater(shown.pop("Pid"), 0)
        self.assertEqual(shown, {
            "ID": one, "Running": False, "ExitCode": 3, "ContainerID": made, "DetachKeys": "", "CanRemove": False,
            "OpenStdin": False, "OpenStdout": True, "OpenStderr": True,
            "ProcessConfig": {"tty": False, "privileged": False, "entrypoint": "sh",
                              "arguments": ["-c", "echo out $A $B $PWD; id -u; echo err >&2; exit 3"]}})
        told = events.until("container", "exec_die", made)
        self.assertEqual([action.split(":")[0] for _, action, _ in told], ["exec_create", "exec_start", "exec_die"])
        self.assertEqual((told[0][1], told[2][2]["execID"], told[2][2]["exitCode"]),
                         ("exec_create: sh -c echo out $A $B $PWD; id -u; echo err >&2; exit 3", one, "3"))
        self.refuse("POST", f"/exec/{one}/start", {}, 409, f"Error: Exec command {one} has already run")

    def test_exec_with_input(self):
        self.once("cat", "sleep", "1000")
        wire = self.wire(f"/exec/{self.exec('cat', 'cat', AttachStdin=True)}/start")
        wire.socket.sendall(b"typed")
        self.assertEqual(wire.frame(), (1, b"typed"))
        wire.socket.shutdown(1)
        self.assertEqual(wire.rest(), ("", ""))

    def test_exec_without_a_wire(self):
        """A plain answer, or none."""
        self.once("plain", "sleep", "1000")
        status, said = self.node.ask("POST", f"/exec/{self.exec('plain', 'echo', 'hi')}/start", {})
        self.assertEqual((status, frames(said)), (200, ("hi\n", "")))
        # Nobody can type to it.
        self.assertEqual(self.node.ask("POST", f"/exec/{self.exec('plain', 'cat', AttachStdin=True)}/start", {})[0], 200)
        alone = self.exec("plain", "sh", "-c", "exit 4")
        self.assertEqual(self.node.ask("POST", f"/exec/{alone}/start", {"Detach": True}), (200, None))
        eventually(lambda: self.node.get(f"/exec/{alone}/json")["ExitCode"] == 4, "its end")
        sized = 'until [ "$(stty size 2>/dev/null)" ]; do sleep 0.01; done; stty size'  # it may begin before its size is set
        terminal = self.exec("plain", "sh", "-c", sized, Tty=True, ConsoleSize=[41, 151])
        self.assertEqual(self.node.ask("POST", f"/exec/{terminal}/start", {"Tty": True}), (200, b"41 151\r\n"))

    def test_exec_of_much_both_ways(self):
        """More than any buffer on the way holds, for a reader that comes late."""
        self.once("much", "sleep", "1000")
        wire = self.wire(f"/exec/{self.exec('much', 'cat', AttachStdin=True)}/start")
        data = bytes(range(256)) * 4_000

        def type_it():
            wire.socket.sendall(data)
            wire.socket.shutdown(1)
        typing = threading.Thread(target=type_it)
        typing.start()
        eventually(lambda: self.node.get("/containers/much/json")["State"]["Running"], "others are answered meanwhile")
        read = b""
        while frame := wire.frame():
            read += frame[1]
        typing.join()
        self.assertEqual(hashlib.sha256(read).digest(), hashlib.sha256(data).digest())

    def test_exec_ends_with_its_client(self):
        self.once("left", "sleep", "1000")
        one = self.exec("left", "sleep", "777", Tty=True, AttachStdin=True)
        wire = self.wire(f"/exec/{one}/start")
        eventually(lambda: self.node.get(f"/exec/{one}/json")["Running"], "it runs")
        wire.close()
        eventually(lambda: self.node.get(f"/exec/{one}/json")["ExitCode"] == 129, "it has hung up")

    def test_exec_in_one_that_was_removed(self):
        made = self.once("gone", "sleep", "1000")
        one = self.exec("gone", "true")
        self.node.ask("DELETE", "/containers/gone?force=1")
        self.refuse("POST", f"/exec/{one}/start", {}, 404, f"No such container: {made}")
        self.assertEqual(self.node.ask("POST", f"/exec/{one}/start", b"{")[0], 400)

    def test_exec_resize(self):
        self.once("grows", "sleep", "1000")
        one = self.exec("grows", "sh", "-c", "echo; read x; stty size", Tty=True, AttachStdin=True)
        wire = self.wire(f"/exec/{one}/start")
        self.assertEqual(wire.file.read(2), b"\r\n")
        for size in ("h=50&w=160", "h=0&w=9", "h=9&w=0", "h=65536&w=9", "h=9&w=65536"):
            self.assertEqual(self.node.ask("POST", f"/exec/{one}/resize?{size}"), (200, None))
        self.assertEqual(self.node.ask("POST", f"/exec/{one}/resize?h=x")[0], 400)
        wire.socket.sendall(b"\n")
        self.assertIn(b"50 160", wire.file.read())

    def test_exec_refuses(self):
        made = self.once("strict", "sleep", "1000")
        self.refuse("POST", "/containers/strict/exec", {"Cmd": []}, 400, "No exec command specified")
        for body in ({"Cmd": "true"}, {"Cmd": [1]}, {"Cmd": ["true"], "Env": [1]}, {"Cmd": ["true"], "Env": "A"}, ["true"]):
            self.refuse("POST", "/containers/strict/exec", body, 400, "invalid JSON: Cmd and Env are lists of text")
        for method, what in (("GET", "json"), ("POST", "start"), ("POST", "resize")):
            self.refuse(method, f"/exec/nope/{what}", None, 404, "No such exec instance: nope")
        missing = self.exec("strict", "nosuch")
        said = frames(self.node.ask("POST", f"/exec/{missing}/start", {})[1])[0]
        self.assertIn('exec: "nosuch": executable file not found in $PATH', said)
        self.assertEqual(self.node.get(f"/exec/{missing}/json")["ExitCode"], 126)
        late = self.exec("strict", "true")
        self.node.post("/containers/strict/kill")
        self.refuse("POST", "/containers/strict/exec", {"Cmd": ["true"]}, 409, f"Container {made} is not running")
        self.assertNotEqual(self.node.ask("POST", f"/exec/{late}/start", {"Detach": True})[0], 200)

    # -- attach ----------------------------------------------------------------------------------
    def test_attach(self):
        made = self.once("talks", "sh", "-c", "read x; echo got $x; echo err >&2; read y || echo end", OpenStdin=True, StdinOnce=True,
                         start=False)
        events = self.events()
        all_ = self.wire("/containers/talks/attach?stream=1&stdin=1&stdout=1&stderr=1")
        self.assertEqual((all_.status, all_.headers["content-type"]), (101, "application/vnd.docker.multiplexed-stream"))
        errors = self.wire("/containers/talks/attach?stream=1&stderr=1")
        self.node.post("/containers/talks/start")
        all_.socket.sendall(b"this\n")
        all_.socket.shutdown(1)
        self.assertEqual(all_.rest(), ("got this\nend\n", "err\n"))
        self.assertEqual(errors.rest(), ("", "err\n"))
        told = events.until("container", "attach", made)
        self.assertEqual(told[0][2]["ID"], made)

    def test_attach_without_a_wire(self):
        """A plain answer. What is said while nobody reads is not lost."""
        for name, tty, wanted in (("said", False, "".join(f"{n}\n" for n in range(1, 100_001))),
                                  ("typed", True, "".join(f"{n}\r\n" for n in range(1, 20_001)))):
            self.once(name, "seq", "20000" if tty else "100000", Tty=tty, start=False)
            connection = Connection(self.node.path)
            self.addCleanup(connection.close)
            connection.request("POST", f"/containers/{name}/attach?stream=1&stdout=1")
            answer = connection.getresponse()
            self.node.post(f"/containers/{name}/start")
            text = answer.read()
            self.assertEqual(text.decode() if tty else frames(text)[0], wanted)

    def test_container_outlives_who_was_attached(self):
        self.once("alone", "sh", "-c", "echo one; read x; echo $x", OpenStdin=True, start=False)
        first = self.wire("/containers/alone/attach?stream=1&stdin=1&stdout=1")
        self.node.post("/containers/alone/start")
        self.assertEqual(first.frame(), (1, b"one\n"))
        first.close()
        second = self.wire("/containers/alone/attach?stream=1&stdin=1&stdout=1")
        second.socket.sendall(b"two\n")
        self.assertEqual(second.rest(), ("two\n", ""))

    def test_attach_refuses(self):
        self.once("quiet", start=False)
        for query in ("logs=1&stream=1", "stdout=1"):
            self.refuse("POST", f"/containers/quiet/attach?{query}", None, 400, "attach gives what is said from now on (stream=1, "
                        "logs=0); what was said before is at /containers/quiet/logs")
        self.refuse("POST", "/containers/nope/attach?stream=1", None, 404, "No such container: nope")

    def test_terminal_has_the_size_that_clients_say(self):
        made = self.once("wide", "sh", "-c", "stty size; read x; stty size", Tty=True, OpenStdin=True, start=False,
                         HostConfig={"ConsoleSize": [40, 150]})
        self.refuse("POST", "/containers/wide/resize?h=1&w=1", None, 409, f"Container {made} is not running")
        wire = self.wire("/containers/wide/attach?stream=1&stdin=1&stdout=1")
        self.node.post("/containers/wide/start")
        self.assertEqual(wire.file.readline(), b"40 150\r\n")
        for size in ("h=50&w=160", "h=0&w=9", "h=9&w=0", "h=65536&w=9", "h=9&w=65536"):
            self.assertEqual(self.node.ask("POST", f"/containers/wide/resize?{size}"), (200, None))
        self.assertEqual(self.node.ask("POST", "/containers/wide/resize?w=x")[0], 400)
        wire.socket.sendall(b"\n")
        self.assertIn(b"50 160", wire.file.read())

    # -- cp, export ------------------------------------------------------------------------------
    def archive(self, query, method="GET", body=None):
        connection = Connection(self.node.path)
        self.addCleanup(connection.close)
        connection.request(method, f"/containers/files/archive?{query}", body)
        answer = connection.getresponse()
        return answer, answer.read()

    def test_files_out_and_in(self):
        made = self.once("files", start=False)
        events = self.events()
        answer, _ = self.archive("path=/data/seed", "HEAD")
        stat = json.loads(base64.b64decode(answer.getheader("X-Docker-Container-Path-Stat")))
        self.assertEqual((answer.status, stat["name"], stat["size"], stat["mode"], stat["linkTarget"]), (200, "seed", 15, 0o600, ""))
        answer, data = self.archive("path=/data/seed")
        self.assertEqual((answer.status, answer.getheader("Content-Type")), (200, "application/x-tar"))
        self.assertIsNotNone(answer.getheader("X-Docker-Container-Path-Stat"))
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            self.assertEqual((tar.getnames(), tar.extractfile("seed").read()), (["seed"], b"from the image\n"))
        packed = io.BytesIO()
        with tarfile.open(fileobj=packed, mode="w") as tar:
            info = tarfile.TarInfo("new")
            info.size = 3
            info.uid = info.gid = 12
            tar.addfile(info, io.BytesIO(b"new"))
        self.assertEqual(self.archive("path=/data", "PUT", packed.getvalue())[0].status, 200)
        with tarfile.open(fileobj=io.BytesIO(self.archive("path=/data/new")[1])) as tar:
            self.assertEqual((tar.extractfile("new").read(), tar.getmember("new").uid), (b"new", 12))
        told = events.until("container", "extract-to-dir", made)
        self.assertEqual([(action, more.get("path"), more["ID"]) for _, action, more in told],
                         [("archive-path", "/data/seed", made), ("extract-to-dir", "/data", made)])

    def test_files_that_are_not_there(self):
        self.once("files", start=False)
        for method, body in (("GET", None), ("PUT", b"")):
            answer, said = self.archive("path=/no/such", method, body)
            self.assertEqual((answer.status, json.loads(said)["message"]),
                             (404, "Could not find the file /no/such in container files"))
            answer, said = self.archive("", method, body)
            self.assertEqual((answer.status, json.loads(said)["message"]), (400, "missing parameter 'path'"))
        self.refuse("GET", "/containers/nope/archive?path=/", None, 404, "No such container: nope")

    def test_export(self):
        made = self.once("files", start=False)
        events = self.events()
        status, data = self.node.ask("GET", "/containers/files/export")
        self.assertEqual(status, 200)
        with tarfile.open(fileobj=io.BytesIO(data)) as tar:
            self.assertEqual(tar.extractfile("./www/index.html").read(), b"hello\n")
        [told] = events.until("container", "export", made)
        self.assertNotIn("path", told[2])

    def test_export_of_much(self):
        """Its reader comes late, or goes early."""
        self.once("files", "sh", "-c", "seq 300000 >/large")
        self.node.post("/containers/files/wait")
        early, late = (Connection(self.node.path) for _ in range(2))
        for connection in (early, late):
            self.addCleanup(connection.close)
            connection.request("GET", "/containers/files/export")
        answers = [connection.getresponse() for connection in (early, late)]
        self.assertEqual(len(answers[0].read(1000)), 1000)
        answers[0].close()
        early.close()
        with tarfile.open(fileobj=io.BytesIO(answers[1].read())) as tar:
            self.assertEqual(tar.extractfile("./large").read().decode(), "".join(f"{n}\n" for n in range(1, 300_001)))


if __name__ == "__main__":
    main()
