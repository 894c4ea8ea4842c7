# SPDX-License-Identifier: BSD-2-Clause
"""
One kernel under qemu, on one CPU, and the tests that its guest/init runs.

    ttyS0 --> console   the kernel's; its end is in the report of what did not come to an end
    ttyS1 --> said      "=== start TEST", what the test says, "=== end TEST STATUS"
"""
import re
import subprocess
import time

from runner.report import Result

SILENCE_S_MAX = 420  # without a line from a test, or from the boot
SILENCES_MAX = 3  # a test that goes on printing may take so many times as long
CONSOLE_LINES = 40
MEMORY_MIB = 768
INTERPRETER = ["-accel", "tcg", "-cpu", "Westmere"]
# The kernel's check of its timer panics when a busy host holds the guest up.
COMMAND_LINE = "loglevel=5 panic=-1 no_timer_check mitigations=off rdinit=/init FL_MUTATIONS=5000 FL_STEPS=500"


def processor():
    """
    qemu's words for KVM where the CPU can have guests, else for its own interpreter, which is a fourth faster with a
    plain CPU.
    """
    with open("/proc/cpuinfo", encoding="ascii", errors="replace") as file:
        if re.search(r"^flags\s*:.* (vmx|svm)\b", file.read(), re.MULTILINE):
            return ["-accel", "kvm", "-accel", "tcg", "-cpu", "max"]
    return INTERPRETER


def _board(image, folder):
    """qemu's first words for a kernel's architecture, and that kernel's console."""
    if "-arm64" not in image.name:
        return ["qemu-system-x86_64", *processor(), "-serial", f"file:{folder}/console", "-serial", f"file:{folder}/said"], "ttyS0"
    # The board has one serial port, so ttyS0 and ttyS1 are a card's.
    return ["qemu-system-aarch64", "-machine", "virt", "-accel", "tcg", "-cpu", "neoverse-n1", "-serial", f"file:{folder}/console",
            "-chardev", f"file,id=said,path={folder}/said", "-device", "pci-serial-2x,chardev2=said"], "ttyAMA0"


def start(kernel, initramfs, tests, folder, options=()):
    image, = (kernel / "boot").glob("vmlinuz-*")
    board, console = _board(image, folder)
    wire = [word for name, card in (("a", "virtio-net-pci"), ("b", "e1000e")) for word in (
        "-netdev", f"hubport,hubid=0,id={name}", "-device", f"{card},netdev={name},romfile=")]
    return subprocess.Popen(
        [*board, "-display", "none", "-nodefaults", "-no-reboot", "-smp", "1",
         "-m", str(MEMORY_MIB), "-kernel", image, "-initrd", initramfs, *wire, *options,
         "-append", f'console={console} {COMMAND_LINE} TESTS="{" ".join(tests)}"'],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=open(folder / "qemu", "wb"))


def run(kernel, initramfs, tests, folder, stop, options=()):
    """
    Boots it and yields a Result for each test until `stop` is set. tests: {words for guest/init: name of the Result};
    options: more of them for qemu.
    """
    waiting = list(tests)
    machine = start(kernel, initramfs, tests, folder, options)
    try:
        since, told = time.monotonic(), 0
        heard, length = since, 0
        while waiting and not stop.is_set():
            over = machine.poll() is not None
            said = (folder / "said").read_text(errors="replace") if (folder / "said").exists() else ""
            if len(said) > length:
                heard, length = time.monotonic(), len(said)
            ended = re.findall(r"^=== start (\S+)\n(.*?)^=== end \1 (\d+)$", said.replace("\r", ""), re.MULTILINE | re.DOTALL)
            for test, output, status in ended[told:]:
                yield Result(tests[test], "failed" if int(status) else "passed", time.monotonic() - since, output)
                waiting.remove(test)
                since, told = time.monotonic(), told + 1
            is_stuck = time.monotonic() > min(heard + SILENCE_S_MAX, since + SILENCES_MAX * SILENCE_S_MAX)
            if waiting and (over or is_stuck):
                yield Result(tests[waiting[0]], "failed", time.monotonic() - since, _last_words(folder, said, over))
                return
            stop.wait(0.2)
    finally:
        machine.kill()
        machine.wait()


def _last_words(folder, said, over):
    """Why a guest did not come to the end of a test."""
    def tail(name):
        path = folder / name
        return "\n".join(path.read_text(errors="replace").splitlines()[-CONSOLE_LINES:]) if path.exists() else ""
    return "\n".join(["the guest ended" if over else f"no line for {SILENCE_S_MAX} s, or no end after {SILENCES_MAX * SILENCE_S_MAX} s",
                      "the rest was not run",
                      tail("qemu"), "-- the test said:", said.rpartition("=== start")[2], "-- the console's end:",
                      tail("console")])
