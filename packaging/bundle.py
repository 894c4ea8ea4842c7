# SPDX-License-Identifier: BSD-2-Clause
"""Programs together with this machine's libraries: the archive for any distribution, and the balancer's OCI image."""
import argparse
import dataclasses
import gzip
import hashlib
import io
import json
import os
import pathlib
import platform
import re
import subprocess
import tarfile
import time
import typing

HERE = pathlib.Path(__file__).resolve().parent
BALANCER = "sbin/fairlead-balancer"
# Each program, and the folder of its copy of the loader. That copy is the process's /proc/self/exe, so it has the
# program's name, and the programs that it starts lie beside it.
PROGRAMS = {BALANCER: "libexec/fairlead-balancer", "sbin/fairleadd": "libexec/fairlead", "bin/fairlead": "libexec/fairlead"}
UNITS = "lib/systemd/system"
DATA = ("libexec/fairlead", "share/fairlead", "share/doc/fairlead", "share/man", "share/bash-completion")
# ldd does not see these: Fairlead loads the first two by dlopen, and glibc the others.
LOADED_LATER = ("libcurl.so.4", "libmd.so.0", "libgcc_s.so.1", "libnss_compat.so.2")
MULTIARCH = f"{platform.machine()}-linux-gnu"
GZIP_LEVEL = 6


@dataclasses.dataclass(frozen=True)
class Entry:
    """Of a tar file. link: its target, if kind is a link."""
    data: bytes = b""
    mode: int = 0o644
    kind: bytes = tarfile.REGTYPE
    link: str = ""


Tree = dict[str, Entry]
Libraries = dict[str, pathlib.Path]  # the files, by the names that the loader looks for
FOLDER = Entry(mode=0o755, kind=tarfile.DIRTYPE)


def copy_of(path: pathlib.Path) -> Entry:
    return Entry(path.read_bytes(), path.stat().st_mode & 0o755)


def copies_below(folder: pathlib.Path, name: str) -> Tree:
    return {f"{name}/{path.relative_to(folder)}": copy_of(path) for path in folder.rglob("*") if path.is_file()}


def folders_of(tree: Tree) -> Tree:
    return {str(parent): FOLDER for name in tree for parent in pathlib.PurePath(name).parents[:-1]}


def pack(tree: Tree, mtime: int) -> bytes:
    """The same tree and time give the same bytes."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, entry in sorted(tree.items()):
            info = tarfile.TarInfo(name)
            info.type = entry.kind
            info.mode = entry.mode
            info.linkname = entry.link
            info.size = len(entry.data)
            info.mtime = mtime
            tar.addfile(info, io.BytesIO(entry.data))
    return packed.getvalue()


def linked_by(files: list[pathlib.Path]) -> set[pathlib.Path]:
    said = subprocess.check_output(["ldd", *files], text=True, env={"PATH": os.defpath})
    if missing := re.findall(r"(\S+) => not found", said):
        raise FileNotFoundError(f"{missing[0]} is not installed; run: tests/lab/deps --packaging")
    return set(map(pathlib.Path, re.findall(r"(/\S+) \(0x", said)))


def packaged_libraries() -> list[pathlib.Path]:
    """Debian's, without their links."""
    said = subprocess.check_output(["dpkg-query", "--search", f"*/lib/{MULTIARCH}/lib*.so.*"], text=True)
    paths = map(pathlib.Path, re.findall(rf": ((?:/usr)?/lib/{MULTIARCH}/[^/\s]+)$", said, re.MULTILINE))
    return [path for path in paths if not path.is_symlink()]


def libraries_of(programs: list[pathlib.Path]) -> Libraries:
    """With the loader."""
    later = [pathlib.Path("/lib", MULTIARCH, name) for name in LOADED_LATER]
    libraries = {path.name: path for path in linked_by(programs + later) | set(later)}
    # A GCC from elsewhere puts its own libstdc++ and libgcc_s before Debian's, and the archive could not name their sources.
    for path in packaged_libraries():
        libraries |= {name: path for name in libraries if f"{path.name}.".startswith(f"{name}.")}
    return libraries


def loader_among(libraries: Libraries) -> str:
    return next(name for name in libraries if name.startswith("ld-linux"))


def licences(files: set[pathlib.Path], folder: str) -> Tree:
    """The copyright files of the packages that have these files, and a list of their sources."""
    # dpkg knows a file below /lib or below /usr/lib.
    patterns = ["*" + str(path.resolve()).removeprefix("/usr") for path in files]
    owners = subprocess.check_output(["dpkg-query", "--search", *patterns], text=True)
    packages = sorted(set(re.findall(r"^(\S+): /", owners, re.MULTILINE)))
    sources = subprocess.check_output(["dpkg-query", "-W", "-f", "${Package}: ${source:Package}=${source:Version}\n", *packages])
    tree = copies_below(pathlib.Path("/usr/share/common-licenses"), f"{folder}/common-licenses")
    tree[f"{folder}/SOURCES"] = Entry(b"Unchanged files of these Debian packages. apt-get source fetches their code.\n\n" + sources)
    tree[f"{folder}/fairlead"] = copy_of(HERE.parent / "LICENSE")
    for package in packages:
        name = package.split(":")[0]
        tree[f"{folder}/{name}"] = copy_of(pathlib.Path("/usr/share/doc", name, "copyright"))
    return tree


def archive(prefix: pathlib.Path, top: str, mtime: int) -> bytes:
    """A .tar.gz with the one folder `top`. prefix: the files of an installation for /usr."""
    libraries = libraries_of([prefix / program for program in PROGRAMS])
    tree = licences(set(libraries.values()), "share/doc/fairlead/licences")
    loader = libraries.pop(loader_among(libraries))
    for name, path in libraries.items():
        tree[f"lib/fairlead/{name}"] = copy_of(path)
    for program, folder in PROGRAMS.items():
        name = pathlib.PurePath(program).name
        launcher = (HERE / "launcher.in").read_text().replace("@loader@", f"{folder}/{name}").replace("@name@", name)
        tree[program] = Entry(launcher.encode(), 0o755)
        tree[f"{folder}/{name}"] = copy_of(loader)
        tree[f"lib/fairlead/{name}"] = copy_of(prefix / program)
    tree[f"{PROGRAMS[BALANCER]}/fairleadd"] = Entry(kind=tarfile.SYMTYPE, link="../../sbin/fairleadd")  # for the live page
    for folder in DATA:
        tree |= copies_below(prefix / folder, folder)
    for name, unit in copies_below(prefix / UNITS, UNITS).items():
        tree[name] = Entry(re.sub(rb"/usr/(?=\S*fairlead)", b"/usr/local/", unit.data))
    # An entry for a shared folder such as sbin would reset its mode, or replace the distribution's symbolic link.
    tree |= {name: FOLDER for name in folders_of(tree) if "fairlead" in name}
    return gzip.compress(pack({f"{top}/{name}": entry for name, entry in tree.items()}, mtime), GZIP_LEVEL, mtime=0)


def public_authorities() -> Tree:
    """Debian's, by their hashes as OpenSSL looks for them. /etc/ssl/certs may also have this machine's private ones."""
    public = pathlib.Path("/usr/share/ca-certificates/mozilla")
    return {f"etc/ssl/certs/{link.name}": copy_of(link) for link in pathlib.Path("/etc/ssl/certs").glob("*.[0-9]")
            if link.resolve().parent == public}


def image_root(prefix: pathlib.Path) -> Tree:
    libraries = libraries_of([prefix / BALANCER])
    tree = licences({*libraries.values(), pathlib.Path("/usr/sbin/update-ca-certificates")}, "usr/share/doc/fairlead/licences")
    loader = libraries.pop(loader_among(libraries))
    tree[str(loader.relative_to("/"))] = copy_of(loader)
    tree |= {f"lib/{MULTIARCH}/{name}": copy_of(path) for name, path in libraries.items()}
    tree |= public_authorities()
    tree |= dict.fromkeys(("dev", "etc/fairlead", "proc", "run/fairlead", "sys", "var/lib/fairlead"), FOLDER)
    tree[f"usr/{BALANCER}"] = copy_of(prefix / BALANCER)
    tree["etc/passwd"] = Entry(b"root:x:0:0::/:/sbin/nologin\nnobody:x:65534:65534::/:/sbin/nologin\n")
    tree["etc/group"] = Entry(b"root:x:0:\nnogroup:x:65534:\n")
    return folders_of(tree) | tree


def image(prefix: pathlib.Path, version: str, architecture: str, mtime: int) -> bytes:
    """An OCI image layout in a tar file, with the manifest.json that older versions of `docker load` need."""
    tree: Tree = {}
    tag = version.replace("+", "-")

    def path_of(descriptor: dict[str, typing.Any]) -> str:
        return "blobs/" + descriptor["digest"].replace(":", "/")

    def add_blob(kind: str, data: bytes) -> dict[str, typing.Any]:
        descriptor = {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(data), "size": len(data)}
        tree[path_of(descriptor)] = Entry(data)
        return descriptor

    root = pack(image_root(prefix), mtime)
    layer = add_blob("layer.v1.tar+gzip", gzip.compress(root, GZIP_LEVEL, mtime=0))
    config = add_blob("config.v1+json", encode({
        "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(mtime)),
        "architecture": architecture,
        "os": "linux",
        "rootfs": {"type": "layers", "diff_ids": [digest(root)]},
        "config": {
            "Entrypoint": [f"/usr/{BALANCER}"],
            "Cmd": ["--static", "/etc/fairlead/mesh.json"],
            "Env": ["PATH=/usr/sbin:/usr/bin"],
            "Labels": {"org.opencontainers.image.version": version},
        },
    }))
    manifest = add_blob("manifest.v1+json", encode({
        "schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": config, "layers": [layer]}))
    name = f"localhost/fairlead-balancer:{tag}"
    manifest["annotations"] = {"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": name}
    tree["oci-layout"] = Entry(encode({"imageLayoutVersion": "1.0.0"}))
    tree["index.json"] = Entry(encode({"schemaVersion": 2, "manifests": [manifest]}))
    tree["manifest.json"] = Entry(encode([{"Config": path_of(config), "RepoTags": [name], "Layers": [path_of(layer)]}]))
    return pack(folders_of(tree) | tree, mtime)


def digest(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def encode(document: object) -> bytes:
    return json.dumps(document).encode()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("prefix", type=pathlib.Path, help="the files of an installation for /usr")
    parser.add_argument("version")
    parser.add_argument("mtime", type=int, help="of all files, in seconds since 1970")
    parser.add_argument("folder", type=pathlib.Path, help="for the two results")
    given = parser.parse_args()
    architecture = subprocess.check_output(["dpkg", "--print-architecture"], text=True).strip()
    build = f"{given.version}-linux-{architecture}"
    (given.folder / f"fairlead-{build}.tar.gz").write_bytes(archive(given.prefix, f"fairlead-{build}", given.mtime))
    (given.folder / f"fairlead-balancer-{build}.oci.tar").write_bytes(image(given.prefix, given.version, architecture, given.mtime))


if __name__ == "__main__":
    main()
