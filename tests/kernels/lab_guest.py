# SPDX-License-Identifier: BSD-2-Clause
"""A guest that can run the lab (guest/lab), with this machine's /usr, the checkout and the build."""
import pathlib
import tempfile
import threading

from kernels import archive, guest, root
from lab.tools import BUILD, ROOT

MODULES = ("9p", "9pnet_virtio", "overlay", "ipip", "fou")
SHARES = {"usr": "/usr", "checkout": ROOT, "build": BUILD}


def run(series, modules, tests, options):
    """Prints the tests' output, and returns whether all have passed. tests and options: as for guest.run."""
    root.MODULES += (*MODULES, *modules)
    root.BUILT = ()
    root.DATA += ("/etc/ld.so.cache", "/etc/protocols", "/etc/nginx/mime.types")
    guest.MEMORY_MIB = 2048
    guest.SILENCE_S_MAX *= 10  # a module is one long test
    shares = [word for tag, path in SHARES.items() for word in (
        "-virtfs", f"local,path={path},mount_tag={tag},security_model=none,readonly=on,multidevs=remap")]
    kernel, passed = archive.fetch(series, BUILD / "kernels"), 0
    with tempfile.TemporaryDirectory(prefix="fairlead-kernel-") as name:
        folder = pathlib.Path(name)
        for result in guest.run(kernel, root.make(kernel, BUILD, folder), tests, folder, threading.Event(), [*shares, *options]):
            print(f"{result.output}{result.name}: {result.status} in {result.seconds:.0f} s", flush=True)
            passed += result.status == "passed"
    return passed == len(tests)
