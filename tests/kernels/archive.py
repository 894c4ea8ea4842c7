# SPDX-License-Identifier: BSD-2-Clause
"""
Debian's kernels out of Debian's archive: unpacked below the build folder, never installed on this machine. The archive is
the one that the machine's own sources name, with the backports suite beside theirs.
"""
import os
import pathlib
import re
import subprocess
import tempfile

FETCH_S_MAX = 600
KERNELS_RELEASE = "bookworm"  # it has the oldest kernel that Fairlead supports


class NoKernel(Exception):
    """The archive has no such kernel."""


def fetch(series, folder, flavour="amd64"):
    """The folder with boot/ and lib/modules/ of the newest kernel of a series ("6.1"), fetched once. flavour: "arm64-16k"."""
    ready = folder / (series if flavour == "amd64" else f"{series}-{flavour}")
    if ready.is_dir():
        return ready
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder) as work:
        os.chmod(work, 0o755)
        archive = Archive(pathlib.Path(work), architecture=flavour.split("-")[0])
        package = archive.download(archive.newest(series, f"linux-image-{flavour}"))
        _run("dpkg-deb", "-x", package, f"{work}/tree")
        (pathlib.Path(work) / "tree").rename(ready)
    return ready


class Archive:
    """apt with settings, lists and sources of its own. listed: the sources; by default Debian 12 with its backports."""

    def __init__(self, folder, listed=None, architecture="amd64"):
        self._folder = folder
        for name in ("lists/partial", "cache/archives/partial"):
            (folder / name).mkdir(parents=True)
        self._options = [word for setting in (
            f"Dir::State::Lists={folder}/lists", f"Dir::Cache={folder}/cache", "Dir::Etc::SourceParts=/dev/null",
            f"Dir::Etc::SourceList={folder}/sources.list", "APT::Sandbox::User=root", "Acquire::Languages=none",
            "Acquire::Retries=3", f"APT::Architecture={architecture}", f"APT::Architectures={architecture}") for word in ("-o", setting)]
        (folder / "sources.list").write_text(listed or sources(KERNELS_RELEASE, backports=True)[1])
        self._said = _run("apt-get", *self._options, "update", "-q", check=False)

    def newest(self, series, package):
        """NAME=VERSION of the newest kernel of a series. package: one that depends on the newest kernel of its suite."""
        lines = _run("apt-cache", *self._options, "madison", package).splitlines()
        versions = [line.split("|")[1].strip() for line in lines]
        found = [version for version in versions if version.startswith(f"{series}.")]
        if not found:
            complaints = [line for line in self._said.splitlines() if line.startswith(("E:", "W:", "Err:"))]
            raise NoKernel("; ".join([f"Debian's archive, as this machine's sources name it, has no {package} {series}: "
                                      f"only {', '.join(versions) or 'none'}", *complaints]))
        described = _run("apt-cache", *self._options, "show", f"{package}={found[0]}")
        name, version = re.search(r"^Depends:.*?(linux-image-\S+) \(= (\S+)\)", described, re.MULTILINE).groups()
        return f"{name}={version}"

    def download(self, package):
        _run("apt-get", *self._options, "download", "-q", package, cwd=self._folder)
        return next(self._folder.glob("*.deb"))


def sources(release=None, backports=False):
    """A release, by default this machine's, and its sources in this machine's archives; backports: the suite of that name beside them."""
    own = re.search(r"^VERSION_CODENAME=(\w+)", pathlib.Path("/etc/os-release").read_text(), re.MULTILINE)[1]
    release = release or own
    said = _run("apt-get", "indextargets", "--format", "$(REPO_URI) $(RELEASE) $(COMPONENT) $(ORIGIN)",
                "Created-By: Packages")
    found = set()
    for uri, name, component, *origin in map(str.split, said.splitlines()):
        # Before the first "apt-get update" nobody knows the origin.
        if name.split("-")[0] == own and component == "main" and origin in (["Debian"], ["$(ORIGIN)"]):
            found.add((uri, name.replace(own, release)))
            if backports and name == own:
                found.add((uri, f"{release}-backports"))
    return release, "".join(f"deb {uri} {name} main\n" for uri, name in sorted(found))


def _run(*words, check=True, cwd=None):
    """What a command says; its errors are the exception's text."""
    done = subprocess.run(list(map(str, words)), cwd=cwd, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, timeout=FETCH_S_MAX, env={**os.environ, "LC_ALL": "C"})
    if check and done.returncode:
        raise OSError(f"{' '.join(map(str, words[:1]))}: exit {done.returncode}\n{done.stderr}")
    return done.stdout if check else done.stdout + done.stderr
