# SPDX-License-Identifier: BSD-2-Clause
"""
Images of servers that people run, out of this machine's own Debian packages, in the shape of the official ones: an
entrypoint that begins as root and goes on as the server's user, a volume, a stop signal, a health check.
"""
import pathlib

from .image import NGINX_CONF, busybox_entries, config, entry, late_entries, layer, save
from .tools import libraries

PYTHON = pathlib.Path("/usr/lib") / pathlib.Path("/usr/bin/python3").resolve().name
POSTGRES = pathlib.Path("/usr/lib/postgresql") / ("17" if pathlib.Path("/usr/lib/postgresql/17/bin/postgres").exists() else "15")
PACKAGES = pathlib.Path("/usr/lib/python3/dist-packages")
NOT_NEEDED = {"__pycache__", "test", "tests", "idlelib", "lib2to3", "ensurepip", "distutils", "pydoc_data", "bitcode",
              "tkinter", f"config-{PYTHON.name.removeprefix('python')}-x86_64-linux-gnu", "unittest"}
USERS = {"postgres": 999, "redis": 998, "mysql": 997, "nobody": 65534}
PATH = f"PATH=/bin:/usr/bin:{POSTGRES}/bin"

POSTGRES_ENTRYPOINT = """#!/bin/sh
set -e
mkdir -p "$PGDATA"
chown -R postgres "$PGDATA"; chmod 700 "$PGDATA"
as() { /usr/bin/setpriv --reuid=postgres --regid=postgres --clear-groups "$@"; }
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    cat "$POSTGRES_PASSWORD_FILE" > /tmp/password; chown postgres /tmp/password
    as initdb --username=postgres --pwfile=/tmp/password --auth-host=scram-sha-256 --auth-local=trust --no-sync
    rm /tmp/password
    echo 'host all all all scram-sha-256' >> "$PGDATA/pg_hba.conf"
fi
exec /usr/bin/setpriv --reuid=postgres --regid=postgres --clear-groups "$@"
"""
MARIADB_ENTRYPOINT = """#!/bin/sh
set -e
chown mysql /var/lib/mysql
[ -d /var/lib/mysql/mysql ] || mariadb-install-db --user=mysql --auth-root-authentication-method=normal --skip-test-db
exec /usr/bin/setpriv --reuid=mysql --regid=mysql --clear-groups "$@"
"""
REDIS_ENTRYPOINT = """#!/bin/sh
set -e
chown -R redis .
exec /usr/bin/setpriv --reuid=redis --regid=redis --clear-groups "$@"
"""


def files(*paths):
    """Entries for files, whole folders and what these need to run, under the same names."""
    every = set()
    for path in map(pathlib.Path, paths):
        inside = path.rglob("*") if path.is_dir() else [path]
        every.update(file for file in inside if not NOT_NEEDED & set(file.parts) and not file.is_dir())
    programs = [file for file in every if file.suffix == ".so" or file.parent.name in ("bin", "sbin")]
    every.update(pathlib.Path(library) for program in programs for library in libraries(program))
    folders = {parent for file in every for parent in file.parents if str(parent) != "/"}
    return [*(entry(str(folder)[1:]) for folder in sorted(folders)),
            *(entry(str(file)[1:], file.read_bytes(), mode=file.stat().st_mode & 0o777) for file in sorted(every))]


def base():
    """busybox and the servers' users."""
    entries = {info.name: (info, data) for info, data in busybox_entries()}
    del entries["bin/setpriv"]  # it knows no users
    passwd, group = (entries[name][1].decode() for name in ("etc/passwd", "etc/group"))
    group += "nogroup:x:65534:\n"
    for name, number in USERS.items():
        passwd += f"{name}:x:{number}:{number}::/:/bin/sh\n"
        group += f"{name}:x:{number}:\n"
    entries["etc/passwd"] = entry("etc/passwd", passwd, mode=0o644)
    entries["etc/group"] = entry("etc/group", group, mode=0o644)
    return layer([*entries.values(), *files("/usr/bin/setpriv", "/usr/bin/getent"), entry("run", mode=0o1777),
                  entry("tmp", mode=0o1777)])


def postgres(path, name="postgres:15"):
    programs = [POSTGRES / "bin" / program for program in ("postgres", "initdb", "pg_ctl", "psql")]
    modules = [POSTGRES / "lib" / module for module in ("plpgsql.so", "dict_snowball.so")]
    layers = [base(), layer(files(*programs, *modules, f"/usr/share/postgresql/{POSTGRES.name}", "/usr/share/zoneinfo/Etc")),
              layer([entry("usr/local"), entry("usr/local/bin"), entry("var"), entry("var/run"),
                     entry("var/run/postgresql", uid=USERS["postgres"], mode=0o1777),
                     entry("usr/local/bin/docker-entrypoint.sh", POSTGRES_ENTRYPOINT)])]
    data = "/var/lib/postgresql/data"
    save(path, [([name], config(layers, Env=[PATH, f"PGDATA={data}"], Volumes={data: {}},
                                Entrypoint=["/usr/local/bin/docker-entrypoint.sh"],
                                Cmd=["postgres", "-h", "*"], StopSignal="SIGINT",
                                ExposedPorts={"5432/tcp": {}}), layers)])
    return path


def mariadb(path, name="mariadb:10"):
    programs = ["/usr/sbin/mariadbd", *(f"/usr/bin/{program}" for program in (
        "mariadb", "mariadb-install-db", "my_print_defaults", "resolveip"))]
    data = filter(pathlib.Path.exists, map(pathlib.Path, ("/usr/share/mysql", "/usr/share/mariadb")))
    layers = [base(), layer([*files(*programs, *data), entry("run/mysqld", uid=USERS["mysql"]),
                             entry("usr/local"), entry("usr/local/bin"),
                             entry("usr/local/bin/docker-entrypoint.sh", MARIADB_ENTRYPOINT)])]
    save(path, [([name], config(layers, Env=[f"{PATH}:/usr/sbin"], Volumes={"/var/lib/mysql": {}},
                                Entrypoint=["/usr/local/bin/docker-entrypoint.sh"], Cmd=["mariadbd"],
                                ExposedPorts={"3306/tcp": {}}), layers)])
    return path


def redis(path, name="redis:7"):
    layers = [base(), layer([*files("/usr/bin/redis-server", "/usr/bin/redis-cli"), entry("usr/local"),
                             entry("usr/local/bin"), entry("usr/local/bin/docker-entrypoint.sh", REDIS_ENTRYPOINT)])]
    save(path, [([name], config(layers, Env=[PATH], Volumes={"/data": {}}, WorkingDir="/data",
                                Entrypoint=["/usr/local/bin/docker-entrypoint.sh"],
                                Cmd=["redis-server", "--protected-mode", "no"],
                                Healthcheck={"Test": ["CMD", "redis-cli", "ping"], "Interval": 2_000_000_000},
                                ExposedPorts={"6379/tcp": {}}), layers)])
    return path


def prometheus(path, name):
    layers = [base(), layer([*files("/usr/bin/prometheus"), entry("prometheus")])]
    save(path, [([name], config(layers, Env=[PATH], Entrypoint=["/usr/bin/prometheus"], Volumes={"/prometheus": {}},
                                WorkingDir="/prometheus", ExposedPorts={"9090/tcp": {}}), layers)])
    return path


def web(path, name="web:1"):
    """nginx as image.nginx has it, and what asks others: curl, getent, dig."""
    layers = [base(), layer([*files("/usr/sbin/nginx", "/usr/bin/curl", "/usr/bin/dig"), entry("var/lib/nginx"),
                             entry("etc/nginx"), entry("var/log/nginx"), *late_entries(pathlib.Path(path).parent),
                             entry("etc/nginx/nginx.conf", NGINX_CONF, mode=0o644)])]
    save(path, [([name], config(layers, Env=[f"{PATH}:/usr/sbin"], Cmd=["nginx", "-c", "/etc/nginx/nginx.conf"],
                                StopSignal="SIGQUIT", ExposedPorts={"80/tcp": {}}), layers)])
    return path


def python(path, name, source, packages=(), **run):
    """A program in Python, with packages of Debian's, as an image of its own."""
    layers = [base(), layer(files("/usr/bin/python3", PYTHON, *(PACKAGES / package for package in packages))),
              layer([entry("app.py", source, mode=0o644)])]
    save(path, [([name], config(layers, Env=[PATH, "PYTHONUNBUFFERED=1"],
                                Cmd=["python3", "/app.py"], **run), layers)])
    return path
