# SPDX-License-Identifier: BSD-2-Clause
"""Which kernels, which tests in them, and their results."""
import pathlib
import queue
import shutil
import tempfile
import threading
import time
import traceback

from runner.report import Result

from . import archive, guest, root

KERNELS = ("6.1", "6.12")  # Debian 12's own, and what its backports have
TESTS = {  # words for guest/init
    "objects": "objects",
    "differential": "test_differential",
    "director": "test_bpf_director",
    "cards": "test_cards,stacked",
    "xdp": "uplink,virtio_net,xdp",
    "dispatched6": "uplink,virtio_net,xdp,ipv6",
    "packets6": "test_bpf_ipv6",
    "e1000e": "uplink,e1000e",
    "bridge": "uplink,virtio_net,bridge",
}
# Each load of the programs takes an emulated CPU half a minute. The developer's own kernel runs the packets,
# so the daemon starts on one uplink in each kernel: with XDP in the older one, with tc in the newer.
ALWAYS = ("6.1.objects", "6.1.cards", "6.1.xdp", "6.12.objects", "6.12.cards", "6.12.e1000e")
PROGRAMS = {"director": "tests/test_bpf_director", "packets6": "tests/test_bpf_ipv6"}  # beside those that every guest has


def run(word, build, whole):
    """The tests with word in kernels/SERIES.TEST; all kernels at once, each on one CPU. Beyond ALWAYS: if whole, or by word."""
    wanted = {series: [test for test in TESTS if word in _name(series, test) and
                       (whole or word or f"{series}.{test}" in ALWAYS)] for series in KERNELS}
    wanted = {series: tests for series, tests in wanted.items() if tests}
    if not wanted:
        return
    if not shutil.which("qemu-system-x86_64"):
        yield Result("kernels/qemu", "skipped", 0, "qemu-system-x86_64 is not installed")
        return
    results, stop = queue.Queue(), threading.Event()
    threads = [threading.Thread(target=_boot, args=(series, tests, build, results, stop))
               for series, tests in wanted.items()]
    for thread in threads:
        thread.start()
    try:
        running = len(threads)
        while running:
            if (result := results.get()) is None:
                running -= 1
            else:
                yield result
    finally:  # also of an interrupted run
        stop.set()
        for thread in threads:
            thread.join()


def _name(series, test):
    return f"kernels/{series}.{test}"


def _boot(series, tests, build, results, stop):
    """Puts a kernel's results into the queue, and None at the end."""
    start = time.monotonic()
    try:
        kernel = archive.fetch(series, build / "kernels")
        with tempfile.TemporaryDirectory(prefix="fairlead-kernel-") as folder:
            folder = pathlib.Path(folder)
            initramfs = root.make(kernel, build, folder, [PROGRAMS[test] for test in tests if test in PROGRAMS])
            words = {TESTS[test]: _name(series, test) for test in tests}
            for result in guest.run(kernel, initramfs, words, folder, stop):
                results.put(result)
    except archive.NoKernel as problem:
        results.put(Result(_name(series, "*"), "skipped", time.monotonic() - start, str(problem)))
    except Exception:  # no package came, a tool is missing, the disk is full: a kernel that was not tried
        results.put(Result(_name(series, "*"), "failed", time.monotonic() - start, traceback.format_exc()))
    finally:
        results.put(None)
