# SPDX-License-Identifier: BSD-2-Clause
"""Which kernels, which tests in them, and their results."""
import functools
import pathlib
import shutil
import tempfile

from runner import command
from runner.jobs import Job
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
    "confined": "confined",
    "packets6": "test_bpf_ipv6",
    "e1000e": "uplink,e1000e",
    "bridge": "uplink,virtio_net,bridge",
}
TEST_S = 90  # a guess: each load of the programs takes an emulated CPU half a minute


def jobs(choice, build):
    """One for each kernel, which boots once, on one CPU."""
    return [Job(f"kernels/{series}", functools.partial(boot, series, tests, build), TEST_S * len(tests))
            for series in KERNELS if (tests := _chosen(series, choice))]


def programs(choice):
    """The files of the build that the guests get."""
    tests = [test for series in KERNELS for test in _chosen(series, choice)]
    return [*root.BUILT, *_own_programs(tests)] if tests else []


def _chosen(series, choice):
    return [test for test in TESTS if _name(series, test) in choice]


def _own_programs(tests):
    """Beside those that every guest has."""
    return [f"tests/{TESTS[test].split(',')[0]}" for test in tests if TESTS[test].startswith("test_")]


def _name(series, test):
    return f"kernels/{series}.{test}"


def boot(series, tests, build, objects=None):
    """Yields the tests' Results. objects: as for root.make."""
    if not shutil.which("qemu-system-x86_64"):
        yield Result(_name(series, "*"), "skipped", 0, "qemu-system-x86_64 is not installed")
        return
    try:
        kernel = archive.fetch(series, build / "kernels")
    except archive.NoKernel as problem:
        yield Result(_name(series, "*"), "skipped", 0, str(problem))
        return
    with tempfile.TemporaryDirectory(prefix="fairlead-kernel-") as folder:
        folder = pathlib.Path(folder)
        initramfs = root.make(kernel, build, folder, _own_programs(tests), objects=objects)
        yield from guest.run(kernel, initramfs, {TESTS[test]: _name(series, test) for test in tests}, folder, command.STOP)
