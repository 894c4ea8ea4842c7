# SPDX-License-Identifier: BSD-2-Clause
"""
Docker's command line: the client out of Debian's package, without installing the package,
whose daemon has no business on a developer's machine. It is kept in the build folder.
"""
import functools
import os
import pathlib
import subprocess
import tempfile

from .tools import BUILD

PACKAGES = ("docker-cli", "docker.io")  # Debian 12 has only the second


@functools.cache
def program():
    """Its path."""
    ready = BUILD / "docker-cli" / "docker"
    if not ready.exists():
        with tempfile.TemporaryDirectory(dir=BUILD) as folder:
            os.chmod(folder, 0o755)
            _fetch(pathlib.Path(folder))
            ready.parent.mkdir(exist_ok=True)
            (pathlib.Path(folder) / "tree/usr/bin/docker").rename(ready)  # other labs may do the same
    return ready


def _fetch(folder):
    def run(*words):
        subprocess.run(words, cwd=folder, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def download():
        return any(not subprocess.run(["apt-get", "download", "-q", name], cwd=folder, capture_output=True).returncode for name in PACKAGES)
    if not download():  # the list of packages is old, or there is none yet
        run("apt-get", "update", "-q")
        if not download():
            raise OSError(f"apt-get cannot download {' or '.join(PACKAGES)}")
    package, = folder.glob("*.deb")
    run("dpkg-deb", "-x", package.name, "tree")
