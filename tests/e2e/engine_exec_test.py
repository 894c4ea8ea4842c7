# SPDX-License-Identifier: BSD-2-Clause
"""
docker exec, with pipes and with a terminal (engine.py).
"""
import pathlib
import subprocess
import sys
import unittest

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[level]) for level in (0, 1)]
from engine import Engine, SOCKET  # noqa: E402
from lab import wait_for  # noqa: E402


class Exec(Engine):
    """docker exec: with pipes, and with a terminal."""

    def setUp(self):
        self.container = self.run_it("sleep", "1000", env=["A=1"], hostname="me")

    def exec(self, *words, **options):
        return self.host.run(self.command("exec", *words), check=False, **options)

    def test_streams_and_exit_code(self):
        done = self.exec(self.container, "sh", "-c", "echo out; echo err >&2; exit 3")
        self.assertEqual((done.stdout, done.stderr, done.returncode), ("out\n", "err\n", 3))
        self.assertEqual(self.exec("-i", self.container, "cat", input="hello-in").stdout, "hello-in")
        self.assertEqual(self.exec(self.container, "cat", input="not attached").stdout, "")
        self.assertEqual(self.exec(self.container, "sh", "-c", "kill -9 $$").returncode, 137)

    def test_environment_user_and_folder(self):
        script = "id -u; echo $A $B $HOME $HOSTNAME; pwd"
        self.assertEqual(self.exec(self.container, "sh", "-c", script).stdout, "0\n1 /root me\n/\n")
        self.assertEqual(self.exec("-u", "web", "-e", "B=2", "-w", "/data", self.container, "sh", "-c", script).stdout,
                         "1000\n1 2 /www me\n/data\n")

        def capabilities(*options):
            return int(self.exec(*options, self.container, "grep", "CapEff", "/proc/self/status").stdout.split()[1], 16)
        self.assertEqual([bits >> 12 & 1 for bits in (capabilities(), capabilities("--privileged"))], [0, 1])

    def test_refusals(self):
        done = self.exec(self.container, "nosuchcmd")
        self.assertEqual(done.returncode, 126)
        self.assertIn('OCI runtime exec failed: exec failed: unable to start container process: exec: "nosuchcmd": '
                      "executable file not found in $PATH: unknown", done.stdout + done.stderr)
        done = self.exec("-u", "nobody", self.container, "id")
        self.assertIn("unable to find user nobody", done.stdout)
        self.assertEqual(done.returncode, 126)
        self.assertIn("No such container: nope", self.exec("nope", "sh").stderr)
        self.docker("kill", self.container)
        self.assertIn(f"Container {self.container} is not running", self.exec(self.container, "sh").stderr)

    def test_much_both_ways(self):
        """More than any buffer on the way holds; the reader is slower than the writer."""
        script = f"head -c 20000000 /dev/zero | docker exec -i {self.container} cat | (sleep 0.3; cat) | wc -c"
        self.assertEqual(self.host.output(["env", f"DOCKER_HOST=unix://{SOCKET}", "sh", "-c", script]), "20000000")

    def test_background_job_does_not_hold_the_client(self):
        self.assertEqual(self.exec(self.container, "sh", "-c", "sleep 600 & echo begun", timeout=20).stdout, "begun\n")

    def test_detached(self):
        self.docker("exec", "-d", self.container, "sh", "-c", "sleep 0.1; touch /tmp/done")
        wait_for(lambda: self.exec(self.container, "test", "-e", "/tmp/done").returncode == 0, 10, "the command's end")

    def test_terminal(self):
        """As users type it, `docker exec -it ID sh`, from a terminal of 40 lines."""
        spawn = """
import os, pty, sys, fcntl, struct, termios, time
pid, master = pty.fork()
if pid == 0:
    os.execvp(sys.argv[1], sys.argv[1:])
fcntl.ioctl(master, termios.TIOCSWINSZ, struct.pack("HHHH", 40, 150, 0, 0))
said = b""
def read_until(text):
    global said
    while text not in said:
        said += os.read(master, 4096)
read_until(b"/ #")
time.sleep(0.3)
os.write(master, b"stty size; tty; echo $TERM; exit 4\\n")
try:
    while piece := os.read(master, 4096):
        said += piece
except OSError:
    pass
print(said.decode())
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
"""
        done = self.host.run(["env", f"DOCKER_HOST=unix://{SOCKET}", "python3", "-c", spawn, "docker", "exec", "-it",
                              self.container[:12], "sh"], check=False)
        self.assertEqual(done.returncode, 4, done)
        for text in ("40 150", "/dev/pts/0", "xterm"):
            self.assertIn(text, done.stdout)

    def test_terminal_has_its_size_without_a_resize(self):
        """The daemon sets it when crun hands the terminal over, and by then the program may run."""
        script = 'for i in $(seq 200); do stty size 2>/dev/null | grep . && break; sleep 0.05; done'
        _, made = self.api("POST", f"/containers/{self.container}/exec", {
            "Tty": True, "AttachStdout": True, "Cmd": ["sh", "-c", script], "ConsoleSize": [41, 151]})
        text = self.host.output(["curl", "-s", "--unix-socket", SOCKET, "-H", "Content-Type: application/json", "-d", '{"Tty":true}',
                                 f"http://x/exec/{made['Id']}/start"])
        self.assertEqual(text.split(), ["41", "151"])

    def test_terminal_hangs_up_with_its_client(self):
        with self.host.popen(["script", "-qc", " ".join(self.command("exec", "-it", self.container, "sleep", "777")),
                              "/dev/null"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
            wait_for(lambda: "777" in self.exec(self.container, "ps").stdout, 10, "the command")
            client.kill()
        wait_for(lambda: "777" not in self.exec(self.container, "ps").stdout, 10, "its end")

    def test_container_ends_below_it(self):
        with self.host.popen(self.command("exec", self.container, "sleep", "778")) as client:
            wait_for(lambda: "778" in self.exec(self.container, "ps").stdout, 10, "the command")
            self.docker("kill", self.container)
            self.assertEqual(client.wait(10), 137)

    def test_what_is_left_behind(self):
        for _ in range(3):
            self.exec(self.container, "true")
        self.assertEqual(self.host.output("ls /run/fairlead | grep exec- || true"), "")


if __name__ == "__main__":
    unittest.main()
