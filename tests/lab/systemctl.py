#!/usr/bin/python3
# SPDX-License-Identifier: BSD-2-Clause
"""
systemctl for the lab's machines, which have no systemd. It runs the commands of a service's real unit and its drop-ins,
and waits for readiness as the unit's Type says. It knows no dependency, sandbox or automatic restart.

    systemctl start | restart | reload | stop | is-active | enable [--now] | disable [--now] | daemon-reload  [NAME...]

A service's output goes to NAME.log in $HOME, and its main process is in /run/NAME.main.
"""
import os
import pathlib
import shlex
import signal
import socket
import subprocess
import sys
import time

FOLDERS = ("/etc/systemd/system", "/lib/systemd/system")
PATIENCE_S = 90


class Service:
    def __init__(self, name):
        self.name = name.removesuffix(".service")
        self.record = pathlib.Path(f"/run/{self.name}.main")
        self.log = pathlib.Path.home() / f"{self.name}.log"
        unit = next(path for folder in FOLDERS for path in pathlib.Path(folder).glob(f"{self.name}.service"))
        drop_ins = sorted(pathlib.Path(FOLDERS[0]).glob(f"{self.name}.service.d/*.conf"))
        self.settings = {}
        for path in (unit, *drop_ins):
            for line in path.read_text().replace("\\\n", " ").replace("%H", socket.gethostname()).splitlines():
                key, _, value = line.partition("=")
                self.settings[key] = [*self.values(key), value] if value else []

    def values(self, key):
        return self.settings.get(key, [])

    def main_pid(self):
        """None unless it runs."""
        try:
            pid = int(self.record.read_text())
            return pid if pathlib.Path(f"/proc/{pid}/cmdline").read_bytes() else None
        except OSError:
            return None

    def spawn(self, command, **variables):
        for word in shlex.split(" ".join(self.values("Environment"))):
            name, _, value = word.partition("=")
            variables[name] = value
        files = [path.lstrip("-") for path in self.values("EnvironmentFile")]
        script = "".join(f". {path}; " for path in files if os.path.exists(path))
        with open(self.log, "a") as log:
            return subprocess.Popen(["sh", "-ac", f"{script}exec {command.lstrip('-+')}"], env={**os.environ, **variables}, cwd="/",
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def fail(self, reason):
        sys.exit(f"{self.name}: {reason}\n{self.log.read_text()}")

    def run_all(self, key):
        for command in self.values(key):
            status = self.spawn(command, MAINPID=str(self.main_pid())).wait()
            if status and not command.startswith("-"):
                self.fail(f"{command}: exit {status}")

    def wait(self, condition, reason):
        deadline = time.monotonic() + PATIENCE_S
        while not condition():
            if time.monotonic() > deadline:
                self.fail(reason)
            time.sleep(0.02)

    def start_forking(self):
        self.run_all("ExecStart")
        path = pathlib.Path(self.values("PIDFile")[0])
        self.wait(lambda: path.exists() and path.read_text(), "no PID file")
        return int(path.read_text())

    def start_notifying(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as listener:
            address = f"notify-{os.getpid()}"
            listener.bind(f"\0{address}")
            process = self.spawn(self.values("ExecStart")[0], NOTIFY_SOCKET=f"@{address}")

            def is_ready():
                if process.poll() is not None:
                    self.fail(f"exit {process.returncode}")
                try:
                    return b"READY=1" in listener.recv(4096)
                except BlockingIOError:
                    return False
            self.wait(is_ready, "not ready")
        return process.pid

    def start_simple(self):
        return self.spawn(self.values("ExecStart")[0]).pid

    def start(self):
        if self.main_pid():
            return
        self.run_all("ExecStartPre")
        kind, = self.values("Type") or ["simple"]
        begin = {"forking": self.start_forking, "notify": self.start_notifying, "simple": self.start_simple}[kind]
        self.record.write_text(str(begin()))

    def stop(self, number=signal.SIGTERM):
        if self.main_pid():
            self.run_all("ExecStop")
        if pid := self.main_pid():
            os.kill(pid, number)
        self.wait(lambda: not self.main_pid(), "does not end")

    def restart(self):
        name, = self.values("RestartKillSignal") or ["SIGTERM"]
        self.stop(signal.Signals[name])
        self.start()

    def reload(self):
        if not self.main_pid():
            self.fail("is not active")
        self.run_all("ExecReload")

    def is_active(self):
        if not self.main_pid():
            print("inactive")
            sys.exit(3)
        print("active")


def main(words):
    verb, *names = (word for word in words if not word.startswith("-"))
    if verb in ("enable", "disable") and "--now" not in words:
        return
    method = {"enable": "start", "disable": "stop", "is-active": "is_active"}.get(verb, verb)
    for name in names:
        getattr(Service(name), method)()


if __name__ == "__main__":
    main(sys.argv[1:])
