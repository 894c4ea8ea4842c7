#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""`fairlead` on a machine that is no node: without a manager, and with one that dies or stalls. Usage: desk_test.py FAIRLEAD"""
import http.server
import json
import os
import pathlib
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest

FAIRLEAD = os.path.abspath(sys.argv[1])
CHANGES = ("apply -f mesh.json --verify", "rollback", "drain web 10.0.0.1", "enable 10.0.0.1", "weight web 10.0.0.1 2",
           "deny web 192.0.2.1", "server add web 10.0.0.1", "server rm web 10.0.0.1")
WEB = {"ID": "w" * 25, "ServiceStatus": {"RunningTasks": 0, "DesiredTasks": 0},
       "Spec": {"Name": "web", "Labels": {"fairlead.lb.server.10.0.0.1": ""}, "Mode": {"Replicated": {"Replicas": 0}},
                "TaskTemplate": {"ContainerSpec": {"Image": "scratch"}}}}


class Manager(http.server.BaseHTTPRequestHandler):
    """It takes each change, and hangs up without an answer."""
    protocol_version = "HTTP/1.1"

    def answer(self, body):
        self.send_response(200)
        self.send_header("Api-Version", "1.50")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_HEAD(self):
        self.answer(b"")

    def do_GET(self):
        if self.server.stalls and self.path.endswith("/fairlead/servers"):
            self.close_connection = not self.rfile.read()
        else:
            self.answer(json.dumps([WEB] if self.path.startswith("/v1.50/services") else []).encode())

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.changes.append(self.path)
        self.close_connection = True

    do_PUT = do_PATCH = do_DELETE = do_POST

    def log_message(self, *_):
        pass


class DeskTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "mesh.json").write_text('{"services": []}')
        self.host = f"unix://{self.folder}/manager"
        self.manager = self.enterContext(socketserver.ThreadingUnixStreamServer(f"{self.folder}/manager", Manager))
        self.manager.changes, self.manager.stalls = [], False
        threading.Thread(target=self.manager.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.manager.shutdown)

    def type(self, line):
        return subprocess.run([FAIRLEAD, *line.split()], text=True, capture_output=True, env={}, cwd=self.folder,
                              stdin=subprocess.DEVNULL, timeout=30, check=False)

    def test_a_change_without_an_answer_is_sent_once(self):
        for line in (*CHANGES, "apply -f mesh.json --dry-run", "secret rm one", "container restart one"):
            with self.subTest(line):
                self.manager.changes.clear()
                done = self.type(f"-H {self.host} {line}")
                self.assertEqual((done.returncode, len(self.manager.changes)), (1, 1), done)
                self.assertRegex(done.stderr, "was lost .* may be in force; .*`fairlead history`" if line in CHANGES else "error during connect")

    def test_a_change_that_was_not_sent_is_not_in_doubt(self):
        self.assertIn("Cannot connect", self.type(f"-H unix://{self.folder}/absent rollback").stderr)

    def test_without_a_daemon_the_advice_is_to_name_one(self):
        nowhere = f"--run-dir {self.folder}/absent --pin-dir {self.folder}/absent"
        for line in (*CHANGES, "export", "history", "server ls"):
            done = self.type(f"{line} {nowhere}")
            self.assertEqual((done.returncode, done.stdout), (1, ""), done)
            self.assertRegex(done.stderr, "-H tcp://.* FAIRLEAD_HOST")
        done = self.type(f"status {nowhere}")
        self.assertEqual(done.returncode, 3)
        self.assertRegex(done.stdout, "^UNKNOWN: .*-H tcp://.* FAIRLEAD_HOST")
        self.assertEqual(json.loads(self.type(f"status --json {nowhere}").stdout)["level"], "unknown")

    def test_options_before_the_command_come_in_any_order(self):
        for options in (f"--json -H {self.host}", f"-H {self.host} --json", f"--format json --host={self.host} --limit 1"):
            done = self.type(f"{options} server ls")
            self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "[]\n", ""))
        self.assertIn("flag needs an argument: -H", self.type("--json -H").stderr)

    def test_this_machines_folders_mean_nothing_to_another_daemon(self):
        for option in "--run-dir", "--pin-dir":
            done = self.type(f"-H {self.host} server ls {option} {self.folder}")
            self.assertEqual((done.returncode, done.stderr), (0, f"warning: {option} has no effect on {self.host}; leave it out\n"))
        (self.folder / "fairlead.sock").symlink_to("manager")
        self.assertEqual(self.type(f"export --run-dir {self.folder} --pin-dir {self.folder}").stderr, "")

    def test_service_ls_does_without_a_survey_that_stalls(self):
        self.manager.stalls = True
        done = self.type(f"-H {self.host} service ls")
        self.assertEqual(done.returncode, 0, done)
        self.assertIn(" ?/1 ", done.stdout)
        self.assertIn("has not answered within a second", done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
