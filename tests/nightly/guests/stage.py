# SPDX-License-Identifier: BSD-2-Clause
"""What a group of scenes works with: a lab with one client, guests that install the packages, and the manual's pages."""
import collections
import concurrent.futures
import shlex
import shutil
import subprocess
import time

from lab import CommandError, dockercli, image, manual, wait_for
from lab.tools import BUILD

from . import system
from .guest import Guest, Hardware

STATE_S_MAX = 300  # an interpreted CPU is slow, and the machine may be busy
TERMINAL = "/root/terminal"
IMAGES = (("nginx:latest", "1.23.1"), ("nginx:1.22.0", "1.22.0"))
SUM = "#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\n'\nmd5sum\n"

Verdict = collections.namedtuple("Verdict", "group scene good words")


class Stage:
    """packages: the folder with the .deb files; cache: that of system.py; seats: a semaphore that counts guests"""

    def __init__(self, group, lab, packages, cache, seats):
        self.group, self.lab, self.client = group, lab, lab.client
        self.guests, self.verdicts, self._seats_taken = {}, [], 0
        self._packages, self._cache, self._seats, self._begun = packages, cache, seats, time.monotonic()

    def say(self, text):
        seconds = time.monotonic() - self._begun
        print("".join(f"{self.group} {seconds:4.0f} s  {line}\n" for line in text.splitlines()), end="", flush=True)

    def judge(self, scene, good, words):
        """A row of the table."""
        self.verdicts.append(Verdict(self.group, scene, bool(good), words))
        self.say(f"{'good' if good else 'BAD'} {scene}: {words}")

    # -- guests ------------------------------------------------------------------------------------
    def guest(self, number, hardware=Hardware(), packages=("fairlead", "fairlead-balancer"), more=()):
        """
        Powers on hostN. Its /root will have the .deb files of `packages`, and their dependencies are installed.
        more: further packages from Debian.
        """
        debs = [system.deb(self._packages, name) for name in packages]
        guest = Guest(self.lab, system.make_system(self._cache, debs, more), number, hardware, self._payload(debs))
        self.guests[guest.name] = guest
        guest.power_on()
        return guest

    def native_host(self, number):
        """hostN as namespaces of this machine, which cost no interpreter. It runs the package's daemon, and has the images."""
        host, deb = self.lab.add_host(number), system.deb(self._packages, "fairlead")
        subprocess.run(["dpkg-deb", "--extract", deb, host.folder / "package"], check=True)
        (host.folder / "agent/daemon").mkdir(parents=True)
        (host.folder / "agent/daemon/fairleadd").symlink_to(host.folder / "package/usr/sbin/fairleadd")
        host.engine.build = host.folder
        host.engine.start(timeout=STATE_S_MAX)
        for name, version in IMAGES:
            host.docker("load", "-i", image.nginx(host.folder / "nginx.tar", self.lab.tools / "rootfs", [name], version))
        return host

    def _payload(self, debs):
        """What a person brings along: the packages, their next version, docker's client and images."""
        path = self.lab.dir / f"payload-{'-'.join(deb.name for deb in debs)}.tar"
        if path.exists():
            return path
        tree = self.lab.dir / "payload"
        home, programs = tree / "root", tree / "usr/local/bin"
        (home / "next").mkdir(parents=True)
        programs.mkdir(parents=True)
        for deb in debs:
            shutil.copy(deb, home)
            system.next_version(deb, home / "next")
        shutil.copy(dockercli.program(), programs)
        shutil.copy(BUILD / "tests/call", home)
        for name, version in IMAGES:
            image.nginx(home / f"nginx-{version}.tar", self.lab.tools / "rootfs", [name], version)
        layer = image.layer([*image.busybox_entries(), image.entry("www/cgi-bin"), image.entry("www/cgi-bin/sum", SUM)])
        command = {"Cmd": ["httpd", "-f", "-p", "80", "-h", "/www"]}
        image.save(home / "uploads.tar", [(["uploads:latest"], image.config([layer], **command), [layer])])
        subprocess.run(["tar", "-C", tree, "--owner=0", "--group=0", "-cf", path, "."], check=True)
        shutil.rmtree(tree)
        return path

    def unpack(self, guest):
        """Waits for its first boot, and copies the payload."""
        guest.wait_boot()
        guest.run("tar -xf /dev/vdb -C / --no-overwrite-dir")

    def install(self, guest):
        """Waits for its first boot, and installs its .deb files."""
        self.unpack(guest)
        self.type(guest, "apt-get install -y " + " ".join(f"./{deb.name}" for deb in guest.system.debs))

    def retire(self, guest):
        """Powers a guest off, and leaves its seat to another group. To boot another guest in its place, use power_cut."""
        guest.power_cut()
        del self.guests[guest.name]
        self._seats_taken -= 1
        self._seats.release()

    def take_seats(self, count):
        """Waits until this group may run so many guests."""
        for _ in range(count):
            self._seats.acquire()
        self._seats_taken, self._begun = count, time.monotonic()

    def leave_seats(self):
        for _ in range(self._seats_taken):
            self._seats.release()
        self._seats_taken = 0

    @staticmethod
    def each(guests, action):
        """Runs action(guest) for all guests at the same time, and returns the results."""
        with concurrent.futures.ThreadPoolExecutor(len(guests)) as pool:
            return list(pool.map(action, guests))

    # -- typing ------------------------------------------------------------------------------------
    def type(self, machine, text, **variables):
        """Types shell commands on a guest or a machine of the lab, prints them with their output, and returns the output."""
        self.say("\n".join(f"{machine.name}# {line}" for line in text.splitlines()[:8]))
        shell = shlex.join(["env", *(f"{name}={value}" for name, value in variables.items()), "bash", "-eo", "pipefail", "-c", text])
        if isinstance(machine, Guest):
            # The output goes to a file, because a daemon that the text starts would keep a pipe open.
            said = machine.run(f"touch {TERMINAL}; size=$(stat -c %s {TERMINAL}); {shell} >> {TERMINAL} 2>&1 < /dev/null; status=$?\n"
                               f"tail -c +$((size + 1)) {TERMINAL}; exit $status")
        else:
            said = machine.output(shell, timeout=STATE_S_MAX, cwd=machine.folder, stderr=subprocess.STDOUT, env={
                "PATH": f"{dockercli.program().parent}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(machine.folder)})
        self.say("\n".join(f"  {line}" for line in said.splitlines()[-12:] if "(Reading database" not in line))
        return said

    def page(self, name):
        return Page(self, name)

    # -- waiting -----------------------------------------------------------------------------------
    @staticmethod
    def wait(condition, what, evidence=lambda: "", seconds=STATE_S_MAX):
        """Returns the condition's first true value. A command that fails counts as false: a guest may be on its way up."""
        def tried():
            try:
                return condition()
            except (CommandError, OSError, ValueError):
                return False
        try:
            return wait_for(tried, seconds, what, every=2)
        except TimeoutError as error:
            raise TimeoutError(f"{error}\n{evidence()}") from None

    def answer(self, address, port, path="/"):
        """The body that the client gets; empty if it gets none."""
        return self.client.curl(f"http://{address}:{port}{path}", "-f", check=False, timeout=20)

    def wait_answers(self, guest, port, path="/", address=None):
        """Until the guest answers three times in a row."""
        address = address or guest.ip
        self.wait(lambda: all(self.answer(address, port, path) for _ in range(3)), f"{address}:{port} answers", guest.journal)

    def under_load(self, scene, load, targets, change, may_lose=False):
        """A lab.load.Load asks these "ADDRESS:PORT" while change() runs."""
        load.ask(*targets)
        change()
        self.judge_load(scene, load, may_lose)

    def judge_load(self, scene, load, may_lose=False):
        """Good if no request was lost since load.ask(). The load then pauses."""
        answers, errors = load.take()
        load.ask()
        asked, lost = sum(answers.values()) + sum(errors.values()), sum(errors.values())
        allowed = " (allowed: their tasks died)" if may_lose and lost else ""
        self.judge(scene, asked > lost and (may_lose or not lost), f"{asked} requests, {lost} lost{allowed} {dict(errors) or ''}")


class Page:
    """A page of the manual. `variables` are in the environment of its blocks."""

    def __init__(self, stage, name):
        self.stage, self.name, self.variables = stage, name, {}
        self.blocks = manual.blocks(name)

    def under(self, heading, language="sh"):
        found = [block for block in self.blocks if (block.heading, block.language) == (heading, language)]
        if not found:
            raise LookupError(f'{self.name} has no block of {language} under "{heading}"')
        return found

    def type(self, heading, on=None, index=None):
        """Types the shell blocks under a heading, or the one with this index. on: machines, in place of the block's "# on" line."""
        blocks = self.under(heading)
        return "\n".join(self._type(block, on) for block in (blocks if index is None else [blocks[index]]))

    def follow(self, after):
        """
        Types every block that has an "# on" line, in the page's order, and returns their number.
        after: {(heading, index): function}, which gets the block's output and does what the page says in prose.
        """
        seen, left = collections.Counter(), dict(after)
        for block in (block for block in self.blocks if block.machines):
            said = self._type(block)
            left.pop((block.heading, seen[block.heading]), lambda _: None)(said)
            seen[block.heading] += 1
        if left:
            raise LookupError(f"{self.name} lacks the blocks {list(left)}")
        return seen.total()

    def _type(self, block, on=None):
        known = {machine.name: machine for machine in [*self.stage.lab.machines, *self.stage.guests.values()]}
        machines = on or [known[name] for name in block.machines]
        if not machines:
            raise LookupError(f"{block} names no machine")
        if len(machines) == 1:  # a process in the lab ends with the thread that started it
            return self.stage.type(machines[0], block.text, **self.variables)
        return "\n".join(self.stage.each(machines, lambda machine: self.stage.type(machine, block.text, **self.variables)))
