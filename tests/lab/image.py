# SPDX-License-Identifier: BSD-2-Clause
"""Images made here: no registry is asked. A layer is a list of entries, an image a list of layers."""
import gzip
import hashlib
import io
import json
import os
import pathlib
import random
import subprocess
import tarfile

from . import tools

BUSYBOX = pathlib.Path("/bin/busybox")
ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine]


def entry(name, data=None, kind=None, mode=0o755, link="", uid=0, gid=0, device=(0, 0), pax=None):
    """A member of a layer: (TarInfo, bytes). data makes it a file; kind: a letter of tarfile's types."""
    info = tarfile.TarInfo(name)
    info.type = kind or (tarfile.REGTYPE if data is not None else tarfile.DIRTYPE)
    info.mode, info.uid, info.gid, info.linkname = mode, uid, gid, link
    info.devmajor, info.devminor = device
    info.mtime = 1_600_000_000
    info.pax_headers = pax or {}
    data = data.encode() if isinstance(data, str) else data or b""
    info.size = len(data)
    return info, data


def layer(entries):
    """The tar of a layer."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for info, data in entries:
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def busybox_entries():
    """A root with busybox and its commands, and a few users."""
    names = subprocess.check_output([BUSYBOX, "--list"], text=True).split()
    folders = ("bin", "etc", "tmp", "www", "data")
    return [*(entry(name) for name in folders),
            entry("bin/busybox", BUSYBOX.read_bytes()),
            *(entry(f"bin/{name}", kind=tarfile.SYMTYPE, link="busybox") for name in names
              if name != "busybox"),
            entry("etc/passwd", "root:x:0:0:root:/root:/bin/sh\nweb:x:1000:1001::/www:/bin/sh\n", mode=0o644),
            entry("etc/group", "root:x:0:\nweb:x:1001:\nextra:x:1002:web\n", mode=0o644),
            entry("www/index.html", "hello\n", mode=0o644),
            entry("data/seed", "from the image\n", mode=0o600, uid=1000, gid=1001)]


def late_entries(folder):
    """With LAB_LATE: what makes an image's server late. folder: the lab's."""
    if not tools.LATE:
        return []
    return [entry("late.so", (tools.prepare(folder) / "late.so").read_bytes()),
            entry("etc/ld.so.preload", "/late.so\n", mode=0o644)]


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def config(layers, **run):
    """An image's config; run: its "config" member."""
    return {"architecture": ARCHITECTURE, "os": "linux", "created": "2026-11-21T07:02:13.683298509Z",
            "config": {"Env": ["PATH=/bin"], **run},
            "rootfs": {"type": "layers", "diff_ids": [digest(tar) for tar in layers]}}


def save(path, images, pack=False):
    """
    Writes what `docker save` writes. images: [(names, config, [layer tars])]; pack: layers by gzip. A config
    may be a dictionary or bytes.
    """
    manifest, files = [], {}
    for names, description, layers in images:
        text = description if isinstance(description, bytes) else json.dumps(description).encode()
        config_name = hashlib.sha256(text).hexdigest() + ".json"
        files[config_name] = text
        paths = []
        for tar in layers:
            data = gzip.compress(tar, mtime=0) if pack else tar
            paths.append(hashlib.sha256(data).hexdigest() + "/layer.tar")
            files[paths[-1]] = data
        manifest.append({"Config": config_name, "RepoTags": names, "Layers": paths})
    files["manifest.json"] = json.dumps(manifest).encode()
    _write(path, files)


def layout(path, name, description, layers, pack=True, tamper=None):
    """Writes an OCI image layout as a tar. tamper(files) may change it before."""
    blobs = {}

    def blob(data):
        blobs[digest(data)] = data
        return {"digest": digest(data), "size": len(data)}
    config_blob = {"mediaType": "application/vnd.oci.image.config.v1+json",
                   **blob(json.dumps(description).encode())}
    manifest = {"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
                "config": config_blob,
                "layers": [{"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip",
                            **blob(gzip.compress(tar, mtime=0) if pack else tar)} for tar in layers]}
    described = {"mediaType": manifest["mediaType"], **blob(json.dumps(manifest).encode()),
                 "annotations": {"org.opencontainers.image.ref.name": name}}
    files = {"oci-layout": b'{"imageLayoutVersion":"1.0.0"}',
             "index.json": json.dumps({"schemaVersion": 2, "manifests": [described]}).encode(),
             **{"blobs/" + name.replace(":", "/"): data for name, data in blobs.items()}}
    if tamper:
        tamper(files)
    _write(path, files)


def _write(path, files):
    with tarfile.open(path, "w") as tar:
        for name, data in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(data)
            tar.addfile(info, io.BytesIO(data))


def busybox(path, name="web:1", **run):
    """An image with busybox at `path`, as docker save has it."""
    tar = layer(busybox_entries())
    save(path, [([name], config([tar], **run), [tar])])
    return path


def lineserver(path, programs):
    """An image with nothing but lineserver.c's program (programs: lab.tools)."""
    tar = layer([entry("bin"), entry("bin/lineserver", (programs / "lineserver").read_bytes())])
    save(path, [(["lineserver:latest"], config([tar]), [tar])])
    return path


NGINX_CONF = """daemon off;
worker_processes 1;
error_log /dev/stderr warn;
pid /tmp/nginx.pid;
events { worker_connections 1024; }
http {
    default_type text/plain;
    access_log /dev/stdout;
    keepalive_timeout 1h; keepalive_requests 1000000;
    client_body_temp_path /tmp/body; proxy_temp_path /tmp/proxy; fastcgi_temp_path /tmp/fastcgi;
    uwsgi_temp_path /tmp/uwsgi; scgi_temp_path /tmp/scgi;
    server {
        listen 80 sndbuf=1m; # takes FILE whole, and does not wait for its reader
        location / { return 200 "$hostname $remote_addr VERSION\\n"; }
        location = /file { root /data; }
        location = /word { return 200 "$hostname,$remote_addr,VERSION\\n"; }
    }
}
"""


FILE = random.Random("file").randbytes(300_000)  # /file of nginx images


def nginx(path, rootfs, names=("nginx:latest",), version="1.23.1", listen=("80",), **run):
    """
    What docker's nginx image is in essence, out of this machine's own nginx (rootfs: lab.tools'). It answers
    with the task's host name, the client's address and the image's version.
    """
    files = []
    for found in sorted(pathlib.Path(rootfs).rglob("*")):
        name = str(found.relative_to(rootfs))
        if found.is_symlink():
            files.append(entry(name, kind=tarfile.SYMTYPE, link=str(found.readlink())))
        elif found.is_dir():
            files.append(entry(name))
        else:
            files.append(entry(name, found.read_bytes(), mode=found.stat().st_mode & 0o777))
    below = layer(files + late_entries(pathlib.Path(path).parent))
    conf = NGINX_CONF.replace("listen 80 sndbuf=1m;", " ".join(f"listen {at} sndbuf=1m;" for at in listen))
    above = layer([entry("etc/nginx/nginx.conf", conf.replace("VERSION", version), mode=0o644),
                   entry("data/file", FILE, mode=0o644)])
    run = {"Cmd": ["/usr/sbin/nginx", "-c", "/etc/nginx/nginx.conf"], "StopSignal": "SIGQUIT",
           "ExposedPorts": {"80/tcp": {}}, "Env": ["PATH=/bin:/usr/sbin", f"NGINX_VERSION={version}"], **run}
    save(path, [(list(names), config([below, above], **run), [below, above])])
    return path
