# SPDX-License-Identifier: BSD-2-Clause
"""
Debian as it is installed: its own kernel, systemd and firewall, under qemu, on the lab's switch.

    lab's client        guest host1        guest host2
      | eth0              | its card         | its card
    --+-------------------+------------------+----------  switch

The root file system is made once, below the build folder, without Fairlead. What a guest is to install comes as a second
disk, which is a tar.
"""
import base64
import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import time

from kernels import archive, guest
from lab.machine import CommandError

# What docs/install.md has a node install, and what the libraries of this build are in (see _libraries).
NODE = ("crun", "nftables", "ca-certificates")
SYSTEM = ("systemd-sysv", "udev", "dbus", "systemd-resolved", "apparmor", "linux-image-amd64", "qemu-guest-agent", "iproute2",
          "iputils-ping", "kmod", "procps", "curl")
# A small initramfs: an interpreted CPU has to unpack it.
INITRAMFS = """mkdir -p "$1/etc/initramfs-tools/conf.d"
printf 'MODULES=list\\nCOMPRESS=gzip\\n' > "$1/etc/initramfs-tools/conf.d/small"
printf 'virtio_pci\\nvirtio_blk\\next4\\n' > "$1/etc/initramfs-tools/modules"
"""
DISK_GIB = 4
BOOT_S_MAX, COMMAND_S_MAX = 900, 900
CONSOLE_LINES = 40


def make_system(build):
    """The folder with disk, kernel and initrd of a Debian that has never been started; made once."""
    packages = sorted({*SYSTEM, *NODE, *_libraries(build)})
    name = hashlib.sha256("\n".join([*packages, INITRAMFS]).encode()).hexdigest()[:12]
    ready = build / "machines" / name
    if ready.is_dir():
        return ready
    work = build / "machines" / f"{name}.new"
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir(parents=True)
    root = work / "root"
    release, sources = archive.sources()
    # Its mounts are none of the machine's.
    subprocess.run(["unshare", "--mount", "--propagation", "private", "mmdebstrap", "--quiet", "--variant=minbase",
                    "--mode=root", '--aptopt=Acquire::Languages "none"', f"--include={','.join(packages)}",
                    f"--essential-hook={'; '.join(INITRAMFS.splitlines())}", release, root, "-"],
                   input=sources, text=True, check=True)
    _configure(root)
    shutil.copy(root / "vmlinuz", work / "kernel")
    shutil.copy(root / "initrd.img", work / "initrd")
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-d", root, work / "disk", f"{DISK_GIB}G"], check=True)
    shutil.rmtree(root)
    work.rename(ready)
    return ready


def _libraries(build):
    """Debian's packages with the shared libraries that the daemon and the command line program need."""
    said = "".join(subprocess.check_output(["ldd", build / name], text=True)
                   for name in ("agent/daemon/fairleadd", "agent/cli/fairlead"))
    paths = {os.path.realpath(path) for path in re.findall(r"=> (/\S+)", said)}
    owners = subprocess.run(["dpkg", "-S", *paths], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
    return {line.split(":")[0] for line in owners.splitlines()}


def _configure(root):
    """What a person sets up by hand: the addresses."""
    networks = root / "etc/systemd/network"
    for number in (1, 2):
        (networks / f"10-card{number}.network").write_text(
            f"[Match]\nMACAddress={mac(number)}\nType=ether\nKind=!*\n\n[Network]\nAddress=10.99.0.{number}/24\n")
    subprocess.run(["systemctl", f"--root={root}", "enable", "systemd-networkd"], check=True, stderr=subprocess.DEVNULL)
    (root / "etc/hostname").unlink(missing_ok=True)
    (root / "etc/machine-id").write_text("")


def mac(number):
    return f"52:54:00:00:00:{number:02x}"


class Guest:
    """number: 1 or 2, host1 or host2; card: qemu's name of it; payload: a tar for `install`"""

    def __init__(self, lab, system, number, card, payload):
        self.lab, self.number, self.card = lab, number, card
        self.name, self.ip = f"host{number}", f"10.99.0.{number}"
        self._system, self._payload, self._qemu = system, payload, None
        self._folder = lab.dir / self.name
        self._folder.mkdir()
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", system / "disk",
                        self._folder / "disk"], check=True)
        lab.switch.run(f"ip tuntap add {self.name} mode tap && ip link set {self.name} master br0 up")

    # -- its life --------------------------------------------------------------------------------
    def power_on(self):
        """Starts it; wait_boot waits for the end of its boot."""
        socket_path = self._folder / "agent"
        self._qemu = self.lab.switch.popen(
            ["qemu-system-x86_64", "-display", "none", "-nodefaults", *guest.processor(), "-smp", "1", "-m", "1024",
             "-kernel", self._system / "kernel", "-initrd", self._system / "initrd",
             "-append", f"root=/dev/vda rw console=ttyS0 mitigations=off systemd.hostname={self.name} "
             "systemd.mask=serial-getty@ttyS0.service systemd.default_timeout_start_sec=900",
             "-drive", f"file={self._folder}/disk,if=virtio,cache=unsafe",
             "-drive", f"file={self._payload},format=raw,if=virtio,readonly=on",
             "-netdev", f"tap,id=net,ifname={self.name},script=no,downscript=no",
             "-device", f"{self.card},netdev=net,romfile=,mac={mac(self.number)}",
             "-device", "virtio-serial", "-chardev", f"socket,path={socket_path},server=on,wait=off,id=agent",
             "-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0",
             "-serial", f"file:{self._folder}/console"],
            stdout=open(self._folder / "qemu", "ab"), stderr=subprocess.STDOUT)

    def power_cut(self):
        self._qemu.kill()
        self._qemu.wait()

    def wait_boot(self, after=None):
        """Until systemd says that it is up; after: the boot ID that was before, for a reboot."""
        end = time.monotonic() + BOOT_S_MAX
        while time.monotonic() < end:
            try:
                boot = self.run("cat /proc/sys/kernel/random/boot_id", timeout=20)
                if boot != after:
                    self.run("systemctl is-system-running --wait", check=False)
                    return boot
            except (OSError, ValueError):
                pass
            if self._qemu.poll() is not None:
                break
            time.sleep(1)
        raise TimeoutError(f"{self.name} does not come up\n{self.console()}")

    def console(self):
        text = (self._folder / "console").read_text(errors="replace")
        return "\n".join(text.splitlines()[-CONSOLE_LINES:])

    # -- commands: through qemu's guest agent, so also while the guest's network is down -----------
    def run(self, command, check=True, timeout=COMMAND_S_MAX):
        """What a command says that root types there."""
        with Agent(self._folder / "agent", timeout) as agent:
            status, said = agent.run(command)
        if check and status:
            raise CommandError(self.name, command, status, said, "")
        return said.rstrip("\n")

    def docker(self, line, **options):
        return self.run(f"docker {line}", **options)

    def get(self, path):
        """An answer of the Engine API; docker's client takes seconds of an interpreted CPU."""
        return json.loads(self.run(f"curl -sSf --unix-socket /run/fairlead/fairlead.sock 'http://docker{path}'"))


class Agent:
    """A connection to qemu-guest-agent: a line of JSON each way."""

    ENVIRONMENT = ["HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "TERM=dumb",
                   "DOCKER_HOST=unix:///run/fairlead/fairlead.sock"]

    def __init__(self, path, timeout):
        self._end = time.monotonic() + timeout
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(min(timeout, 60))
        self._socket.connect(str(path))
        self._file = self._socket.makefile("rb")

    def __enter__(self):
        # 0xff ends what the agent has of an earlier conversation, half a line even; the answer with this number, what it said.
        number = time.monotonic_ns() & 0x7fffffff
        self._socket.sendall(b"\xff")
        self._send("guest-sync", id=number)
        while json.loads(self._file.readline()).get("return") != number:
            pass
        return self

    def __exit__(self, *exception):
        self._file.close()
        self._socket.close()

    def _send(self, what, **arguments):
        self._socket.sendall(json.dumps({"execute": what, "arguments": arguments}).encode() + b"\n")

    def _ask(self, what, **arguments):
        self._send(what, **arguments)
        answer = json.loads(self._file.readline())
        if "error" in answer:
            raise OSError(f"{what}: {answer['error']}")
        return answer["return"]

    def run(self, command):
        pid = self._ask("guest-exec", path="/bin/bash", arg=["-c", f"exec 2>&1\n{command}"], env=self.ENVIRONMENT,
                        **{"capture-output": True})["pid"]
        while not (done := self._ask("guest-exec-status", pid=pid))["exited"]:
            if time.monotonic() > self._end:
                raise TimeoutError(f"no end: {command}")
            time.sleep(0.1)
        return done.get("exitcode", 128 + done.get("signal", 0)), base64.b64decode(done.get("out-data", "")).decode(
            errors="replace")
