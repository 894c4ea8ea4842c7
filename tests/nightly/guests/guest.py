# SPDX-License-Identifier: BSD-2-Clause
"""
Debian as it is installed: its own kernel, systemd and firewall, under qemu, on the lab's switch.

    lab's client        guest host1        guest host2
      | eth0              | eth0             | eth0   | eth1
    --+-------------------+------------------+--------+---  switch

The files that a guest needs come as a second disk, which is a tar.
"""
import base64
import dataclasses
import json
import socket
import subprocess
import time

from kernels.guest import processor
from lab.machine import CommandError

from .system import mac

BOOT_S_MAX, COMMAND_S_MAX = 900, 900
CONSOLE_LINES = 40
FIRST_SLOT = 8
BOOT_ID = "cat /proc/sys/kernel/random/boot_id"


@dataclasses.dataclass(frozen=True)
class Card:
    model: str = "virtio-net-pci"  # qemu's name
    queues: int = 1                # more than one: virtio only


@dataclasses.dataclass(frozen=True)
class Hardware:
    """The first card gets the guest's address. The others are on the switch too, and nothing configures them."""
    cards: tuple[Card, ...] = (Card(),)
    cpus: int = 1
    memory_mib: int = 1024
    iommu: bool = False
    kernel_arguments: str = ""


class Guest:
    """hostN with the address 10.99.0.N, for N from 1 to 3. payload: the tar on its second disk."""

    def __init__(self, lab, system, number, hardware, payload):
        self.lab, self.number, self.hardware, self.system = lab, number, hardware, system
        self.name, self.ip = f"host{number}", f"10.99.0.{number}"
        self._payload, self._qemu = payload, None
        self._folder = lab.dir / self.name
        self._folder.mkdir()
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", system.folder / "disk",
                        self._folder / "disk"], check=True)
        for index, card in enumerate(hardware.cards):
            lab.switch.run(f"ip tuntap add {self.port(index)} mode tap {'multi_queue' if card.queues > 1 else ''}"
                           f" && ip link set {self.port(index)} master br0 up")

    # -- its cards -------------------------------------------------------------------------------
    def mac(self, index=0):
        return mac(self.number, index)

    @staticmethod
    def pci(index=0):
        return f"0000:00:{FIRST_SLOT + index:02x}.0"

    def port(self, index=0):
        """The card's port on the lab's switch."""
        return f"{self.name}-{index}"

    def _card_options(self, index, card):
        tap = f"tap,id=net{index},ifname={self.port(index)},script=no,downscript=no"
        device = f"{card.model},netdev=net{index},romfile=,addr={FIRST_SLOT + index:x},mac={self.mac(index)}"
        if card.queues > 1:
            tap += f",queues={card.queues}"
            device += f",mq=on,vectors={2 * card.queues + 2}"
        if self.hardware.iommu and card.model.startswith("virtio"):
            device += ",disable-legacy=on,iommu_platform=on"
        return ["-netdev", tap, "-device", device]

    # -- its life --------------------------------------------------------------------------------
    def power_on(self):
        """Starts it; wait_boot waits for the end of its boot."""
        hardware, system = self.hardware, self.system.folder
        board = ["-machine", "q35,kernel-irqchip=split", "-device", "intel-iommu,intremap=on,caching-mode=on"]
        arguments = (f"root=/dev/vda rw console=ttyS0 quiet mitigations=off net.ifnames=0 systemd.hostname={self.name} "
                     "init_on_alloc=0 clearcpuid=rep_good "  # qemu interprets `rep stos` very slowly
                     "systemd.mask=apparmor.service "  # it compiles Debian's own profiles, which takes half of the boot
                     "systemd.mask=serial-getty@ttyS0.service systemd.default_timeout_start_sec=900 "
                     f"{'intel_iommu=on iommu=pt' if hardware.iommu else ''} {hardware.kernel_arguments}")
        with open(self._folder / "qemu", "ab") as log:
            self._qemu = self.lab.switch.popen(
                ["qemu-system-x86_64", "-display", "none", "-nodefaults", *processor(), *(board if hardware.iommu else []),
                 "-smp", hardware.cpus, "-m", hardware.memory_mib,
                 "-kernel", system / "kernel", "-initrd", system / "initrd", "-append", arguments,
                 "-drive", f"file={self._folder}/disk,if=virtio,cache=unsafe",
                 "-drive", f"file={self._payload},format=raw,if=virtio,readonly=on",
                 *(word for index, card in enumerate(hardware.cards) for word in self._card_options(index, card)),
                 "-device", "virtio-serial", "-chardev", f"socket,path={self._folder}/agent,server=on,wait=off,id=agent",
                 "-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0",
                 "-serial", f"file:{self._folder}/console"],
                stdout=log, stderr=subprocess.STDOUT)

    @property
    def has_power(self):
        return self._qemu is not None and self._qemu.poll() is None

    def power_cut(self):
        if self.has_power:
            self._qemu.kill()
            self._qemu.wait()

    def wait_boot(self, after=None):
        """Until the boot has ended; returns systemd's word for the result, "running" or "degraded". after: the old boot ID."""
        end = time.monotonic() + BOOT_S_MAX
        while time.monotonic() < end and self.has_power:
            try:
                if self.run(BOOT_ID, timeout=20) != after:
                    state = self.run("systemctl is-system-running --wait", check=False)
                    if state in ("running", "degraded"):
                        return state
            except (OSError, ValueError):
                pass
            time.sleep(1)
        raise TimeoutError(f"{self.name} does not come up\n{self.console()}")

    def reboot(self):
        """Returns as wait_boot."""
        before = self.run(BOOT_ID)
        self.run("systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
        return self.wait_boot(after=before)

    def console(self):
        """The end of what qemu and the guest's console have said."""
        text = "".join(path.read_text(errors="replace") for path in (self._folder / "console", self._folder / "qemu") if path.exists())
        return "\n".join(text.splitlines()[-CONSOLE_LINES:])

    # -- commands: through qemu's guest agent, so also while the guest's network is down -----------
    def run(self, command, check=True, timeout=COMMAND_S_MAX):
        """The output of a command that root types in /root. A process that it leaves running must not keep its output open."""
        with Agent(self._folder / "agent", timeout) as agent:
            status, said = agent.run(command)
        if check and status:
            raise CommandError(self.name, command, status, said, "")
        return said.rstrip("\n")

    def write(self, path, text):
        encoded = base64.b64encode(text.encode()).decode()
        self.run(f"mkdir -p \"$(dirname {path})\" && base64 -d > {path} <<< {encoded}")

    def docker(self, line, **options):
        return self.run(f"docker {line}", **options)

    def get(self, path):
        """An answer of the Engine API; docker's client takes seconds of an interpreted CPU."""
        return json.loads(self.run(f"curl -sSf -m 60 --unix-socket /run/fairlead/fairlead.sock 'http://docker{path}'"))

    def journal(self, lines=30):
        return self.run(f"journalctl -u fairleadd -n {lines} -o short-monotonic --no-pager", check=False, timeout=60)


class Agent:
    """A connection to qemu-guest-agent: a line of JSON each way."""

    ENVIRONMENT = ["HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "TERM=dumb",
                   "DEBIAN_FRONTEND=noninteractive"]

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
        pid = self._ask("guest-exec", path="/bin/bash", arg=["-c", f"exec 2>&1; cd\n{command}"], env=self.ENVIRONMENT,
                        **{"capture-output": True})["pid"]
        while not (done := self._ask("guest-exec-status", pid=pid))["exited"]:
            if time.monotonic() > self._end:
                raise TimeoutError(f"no end: {command}")
            time.sleep(0.3)
        return done.get("exitcode", 128 + done.get("signal", 0)), base64.b64decode(done.get("out-data", "")).decode(
            errors="replace")
