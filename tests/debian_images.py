"""Builds image archives from the programs of this machine, without any network.

`archive("redis")` returns a file as `docker save` writes it, of the image `redis:debian` (see NAMES). Each is built
once and then kept in the temporary folder, until this file or one of its programs changes.

| image | what it has |
| --- | --- |
| busybox | busybox-static with its applets in /bin; the users root and nobody; CMD sh |
| nginx | reads /etc/nginx/conf.d/*.conf, serves /usr/share/nginx/html on port 80; its workers run as nginx (101) |
| redis | redis-server and redis-cli; WORKDIR /data, which it chowns before it becomes redis (999) |
| postgres | the server, psql, pg_isready, pg_basebackup; PGDATA, POSTGRES_PASSWORD, _USER, _DB, _HOST_AUTH_METHOD and |
|          | /docker-entrypoint-initdb.d/*.{sh,sql}; it chowns its data before it becomes postgres (999) |
| etcd | etcd and etcdctl in /usr/local/bin, and no shell, as in the official image; it is not among NAMES |
| nats | nats-server as the entrypoint, and no shell, as in the official image; it is not among NAMES |
| python | python3 with sqlite3, json and the modules that these import; it is not among NAMES |
| erlang | escript and epmd, with the applications kernel, stdlib and compiler; it is not among NAMES |
| mongo | mongod and the shell mongo, from conda-forge; it is not among NAMES |
| consul | consul, from conda-forge; it is not among NAMES |
| zookeeper | a Java runtime, and `zkServer.sh start-foreground`, which reads /conf/zoo.cfg; it is not among NAMES |
| rabbitmq | rabbitmq-server, with /etc/rabbitmq and /var/lib/rabbitmq; it is not among NAMES |

All but busybox, etcd and nats stand on the layer of busybox and on one with glibc, util-linux's setpriv and
`gosu USER COMMAND...`. Debian has neither MongoDB nor Consul, so their programs are looked for on PATH.
"""

import fcntl
import functools
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import tarfile
import tempfile
import zipfile
from pathlib import Path

import pytest

from nodes.images.load import load
from nodes.images.oci import this_platform
from nodes.images.reference import Reference
from nodes.images.registry import REGISTRY, Registry

NAMES = {name: f"{name}:debian" for name in ("busybox", "nginx", "redis", "postgres")}
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
POSTGRES_PROGRAMS = ("postgres", "initdb", "pg_ctl", "psql", "pg_isready", "pg_basebackup")

PYTHON_FILES = """
import encodings.ascii, json, os, sqlite3, sys
for module in list(sys.modules.values()):
    print(getattr(module, "__file__", None) or "", getattr(module, "__cached__", None) or "")
"""
GOSU = """#!/bin/sh
user=$1
shift
HOME=$(awk -F: -v user="$user" '$1 == user { print $6 }' /etc/passwd)
export HOME
exec /usr/bin/setpriv --reuid "$user" --regid "$user" --init-groups "$@"
"""
NGINX_ENTRYPOINT = """#!/bin/sh
set -e
if [ "$1" = nginx ]; then
    for script in /docker-entrypoint.d/*.sh; do
        [ ! -x "$script" ] || "$script"
    done
fi
exec "$@"
"""
NGINX_CONF = """user nginx;
worker_processes 1;
error_log /var/log/nginx/error.log notice;
pid /run/nginx.pid;
events { worker_connections 512; }
http {
    types { text/html html; text/plain txt; }
    access_log /var/log/nginx/access.log;
    include /etc/nginx/conf.d/*.conf;
}
"""
REDIS_ENTRYPOINT = """#!/bin/sh
set -e
case "$1" in -* | *.conf) set -- redis-server "$@" ;; esac
if [ "$1" = redis-server ] && [ "$(id -u)" = 0 ]; then
    chown -R redis:redis .
    exec gosu redis "$0" "$@"
fi
# Debian's build refuses clients from other addresses by default, and that of the usual image does not.
[ "$1" != redis-server ] || set -- "$@" --protected-mode no
exec "$@"
"""
POSTGRES_ENTRYPOINT = """#!/bin/sh
set -e
case "$1" in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
mkdir -p "$PGDATA"
if [ "$(id -u)" = 0 ]; then
    chown -R postgres:postgres "$PGDATA" /run/postgresql
    exec gosu postgres "$0" "$@"
fi
chmod 700 "$PGDATA"
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    user=${POSTGRES_USER:-postgres}
    database=${POSTGRES_DB:-$user}
    method=${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}
    if [ -z "$POSTGRES_PASSWORD" ] && [ "$method" != trust ]; then
        echo "set POSTGRES_PASSWORD, or POSTGRES_HOST_AUTH_METHOD=trust" >&2
        exit 1
    fi
    echo "${POSTGRES_PASSWORD:-unused}" >/tmp/password
    initdb --username "$user" --pwfile /tmp/password --auth trust --encoding UTF8 --no-sync --no-instructions
    rm /tmp/password
    echo "host all all all $method" >>"$PGDATA/pg_hba.conf"
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"
    if [ "$database" != postgres ] || [ -n "$(ls /docker-entrypoint-initdb.d)" ]; then
        pg_ctl --wait --options "-c listen_addresses=''" start
        [ "$database" = postgres ] || psql -U "$user" -d postgres -c "CREATE DATABASE \\"$database\\""
        for file in /docker-entrypoint-initdb.d/*; do
            case "$file" in
                *.sh) . "$file" ;;
                *.sql) psql -v ON_ERROR_STOP=1 -U "$user" -d "$database" -f "$file" ;;
            esac
        done
        pg_ctl --wait --mode fast stop
    fi
fi
exec "$@"
"""
ZOOKEEPER_SERVER = """#!/bin/sh
[ "$*" = start-foreground ] || { echo "usage: zkServer.sh start-foreground" >&2; exit 2; }
exec java $JVMFLAGS -cp '/zookeeper/*' org.apache.zookeeper.server.quorum.QuorumPeerMain /conf/zoo.cfg
"""


def missing(what):
    """Skips the test for lack of one of Debian's packages."""
    pytest.skip(f"needs Debian's package {what}")


def program(name, package):
    """Returns the path of a program that a test needs."""
    return Path(shutil.which(name, path=PATH) or missing(package))


def digest(data):
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


class Layer:
    """A layer's tar file, written entry by entry. `parents=False` leaves the entries of parent folders out."""

    def __init__(self, parents=True):
        self._buffer = io.BytesIO()
        self._tar = tarfile.open(fileobj=self._buffer, mode="w")
        self._parents = parents
        self.paths = set()

    def add(self, path, kind=tarfile.REGTYPE, data=b"", mode=0o644, **fields):
        path = str(path)
        if self._parents:
            path = path.lstrip("/")
            if (parent := os.path.dirname(path)) and parent not in self.paths:
                self.folder(parent)
        entry = tarfile.TarInfo(path)
        entry.type, entry.mode, entry.size, entry.mtime = kind, mode, len(data), 1_700_000_000
        for name, value in fields.items():
            setattr(entry, name, value)
        self._tar.addfile(entry, io.BytesIO(data))
        self.paths.add(path)
        return self

    def file(self, path, data="", mode=0o644, **fields):
        return self.add(path, data=data.encode() if isinstance(data, str) else data, mode=mode, **fields)

    def folder(self, path, mode=0o755, owner=0):
        return self.add(path, tarfile.DIRTYPE, mode=mode, uid=owner, gid=owner)

    def symlink(self, path, target):
        return self.add(path, tarfile.SYMTYPE, mode=0o777, linkname=str(target))

    def hard_link(self, path, target):
        return self.add(path, tarfile.LNKTYPE, linkname=str(target))

    def copy(self, source, path=None):
        return self.file(path or source, Path(source).read_bytes(), Path(source).stat().st_mode & 0o777)

    def copy_all(self, folder, *patterns):
        """Copies the files below a folder that match a pattern, unless the layer has them already."""
        for pattern in patterns:
            for path in sorted(folder.glob(pattern)):
                if path.is_file() and str(path).lstrip("/") not in self.paths:
                    self.copy(path)
        return self

    def programs(self, paths, below=None, into=None):
        """Copies programs of this machine, with the libraries that they need and that the layer `below` lacks.

        The programs keep their paths, unless `into` names a folder for them."""
        linked = subprocess.run(["ldd", *paths], capture_output=True, text=True, check=True).stdout
        for path in dict.fromkeys((*map(str, paths), *re.findall(r"(/\S+) \(0x", linked))):
            if below is None or path.lstrip("/") not in below.paths:
                self.copy(path, f"{into}/{Path(path).name}" if into and Path(path) in paths else None)
        return self

    def bytes(self):
        self._tar.close()
        return self._buffer.getvalue()


def configuration(layers, platform=None, **config):
    """Returns the JSON of an image with these uncompressed layers. `config` has Docker's names: Cmd, Env, User."""
    system, architecture = (platform or this_platform()).split("/")
    root = {"type": "layers", "diff_ids": list(map(digest, layers))}
    return json.dumps({"os": system, "architecture": architecture, "config": config, "rootfs": root}).encode()


def docker_archive(name, layers, platform=None, **config):
    """Returns what `docker save` writes for an image. `layers` are Layer objects or the bytes of tar files."""
    layers = [each.bytes() if isinstance(each, Layer) else each for each in layers]
    document = configuration(layers, platform, **config)
    files = {f"{digest(layer)[7:]}/layer.tar": layer for layer in layers}
    manifest = {"Config": f"{digest(document)[7:]}.json", "RepoTags": [name] if name else None}
    manifest["Layers"] = [f"{digest(layer)[7:]}/layer.tar" for layer in layers]
    whole = Layer()
    for path, data in {**files, manifest["Config"]: document, "manifest.json": json.dumps([manifest])}.items():
        whole.file(path, data)
    return whole.bytes()


def _accounts(layer, *more):
    users = [("root", 0, "/root"), ("nobody", 65534, "/"), *more]
    layer.file("etc/passwd", "".join(f"{name}:x:{id}:{id}::{home}:/bin/sh\n" for name, id, home in users))
    return layer.file("etc/group", "".join(f"{name}:x:{id}:\n" for name, id, _ in users))


def busybox_layer():
    busybox = program("busybox", "busybox-static")
    if subprocess.run(["ldd", busybox], capture_output=True).returncode == 0:
        missing("busybox-static")
    layer = _accounts(Layer()).copy(busybox, "bin/busybox")
    for applet in subprocess.run([busybox, "--list"], capture_output=True, text=True, check=True).stdout.split():
        if applet != "busybox":
            layer.hard_link(f"bin/{applet}", "bin/busybox")
    layer.folder("tmp", 0o1777).folder("root", 0o700).folder("run").symlink("var/run", "/run")
    return layer.symlink("usr/bin/env", "/bin/env")


def _glibc_layer():
    tools = [program("setpriv", "util-linux"), program("getent", "libc-bin"), program("locale", "libc-bin")]
    layer = Layer().programs(tools)
    layer.file("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    return layer.file("usr/local/bin/gosu", GOSU, 0o755)


def _nginx(layer, glibc):
    layer.programs([program("nginx", "nginx")], glibc)
    _accounts(layer, ("nginx", 101, "/nonexistent")).file("etc/nginx/nginx.conf", NGINX_CONF)
    layer.file("etc/nginx/conf.d/default.conf", "server { listen 80; root /usr/share/nginx/html; }\n")
    layer.file("usr/share/nginx/html/index.html", "This is Debian's nginx.\n").folder("var/lib/nginx")
    layer.symlink("var/log/nginx/access.log", "/dev/stdout").symlink("var/log/nginx/error.log", "/dev/stderr")
    layer.file("docker-entrypoint.sh", NGINX_ENTRYPOINT, 0o755).folder("docker-entrypoint.d")
    return {
        "Entrypoint": ["/docker-entrypoint.sh"],
        "Cmd": ["nginx", "-g", "daemon off;"],
        "ExposedPorts": {"80/tcp": {}},
        "StopSignal": "SIGQUIT",
    }


def _redis(layer, glibc):
    layer.programs([program(name, "redis-server") for name in ("redis-server", "redis-cli")], glibc)
    _accounts(layer, ("redis", 999, "/data")).folder("data", owner=999)
    layer.file("usr/local/bin/docker-entrypoint.sh", REDIS_ENTRYPOINT, 0o755)
    return {
        "Entrypoint": ["docker-entrypoint.sh"],
        "Cmd": ["redis-server"],
        "WorkingDir": "/data",
        "ExposedPorts": {"6379/tcp": {}},
    }


def _postgres_home():
    servers = sorted(Path("/usr/lib/postgresql").glob("*/bin/postgres")) or missing("postgresql")
    return servers[-1].parent.parent


def _postgres(layer, glibc):
    home = _postgres_home()
    modules = [home / "lib" / f"{name}.so" for name in ("plpgsql", "dict_snowball", "libpqwalreceiver", "pgoutput")]
    layer.programs([*(home / "bin" / name for name in POSTGRES_PROGRAMS), *modules], glibc)
    shared = Path("/usr/share/postgresql") / home.name
    layer.copy_all(shared, "*.*", "timezonesets/*", "tsearch_data/*.stop", "extension/plpgsql*")
    if Path("/usr/share/zoneinfo/UTC").exists():
        layer.copy("/usr/share/zoneinfo/UTC")
    _accounts(layer, ("postgres", 999, "/var/lib/postgresql")).folder("docker-entrypoint-initdb.d")
    layer.folder("var/lib/postgresql/data", 0o1777, 999).folder("run/postgresql", 0o3777, 999)
    layer.file("usr/local/bin/docker-entrypoint.sh", POSTGRES_ENTRYPOINT, 0o755)
    return {
        "Entrypoint": ["docker-entrypoint.sh"],
        "Cmd": ["postgres"],
        "Env": [f"PATH={PATH}:{home}/bin", "PGDATA=/var/lib/postgresql/data"],
        "ExposedPorts": {"5432/tcp": {}},
        "StopSignal": "SIGINT",
    }


def _python(layer, glibc):
    python = Path("/usr/bin/python3")
    if not python.exists():
        missing("python3")
    listing = subprocess.run([python, "-I", "-S", "-c", PYTHON_FILES], capture_output=True, text=True, check=True)
    paths = sorted(filter(Path.exists, map(Path, listing.stdout.split())))
    layer.programs([python, *(path for path in paths if path.suffix == ".so")], glibc)
    for path in paths:
        if path.suffix != ".so":  # Python takes a compiled module only if its source has kept its time
            layer.file(path, path.read_bytes(), mtime=int(path.stat().st_mtime))
    return {"Cmd": ["python3"]}


def _erlang(layer, glibc, applications=("kernel", "stdlib", "compiler")):
    home = program("escript", "erlang-base").resolve().parent.parent
    [runtime] = home.glob("erts-*/bin")
    names = ("beam.smp", "erlexec", "erl_child_setup", "inet_gethost", "epmd")
    native = sorted(path for name in applications for path in home.glob(f"lib/{name}-*/priv/lib/*.so"))
    layer.programs([home / "bin/escript", *(runtime / name for name in names), *native], glibc)
    layer.copy_all(home, "**/bin/erl", "bin/*.boot", "releases/**/*")
    layer.copy_all(home, *(f"lib/{name}-*/ebin/*" for name in applications))
    return {"Env": [f"PATH={PATH}:{home}/bin:{runtime}"]}


def _rabbitmq(layer, glibc):
    home = max(Path("/usr/lib/rabbitmq/lib").glob("rabbitmq_server-*"), default=None) or missing("rabbitmq-server")
    [path] = _erlang(layer, glibc, applications=("*",))["Env"]
    needed = ["rabbit", "syslog"]  # optional plugins are left out, since a node looks through all at each start
    for name in needed:
        for file in home.glob(f"plugins/{name}-*/ebin/{name}.app"):
            lists = re.findall(r"applications,\s*\[(.*?)\]", file.read_text(), re.DOTALL)
            needed += sorted(set(re.findall(r"\w+", " ".join(lists))) - set(needed))
    layer.copy_all(home, "sbin/*", *(f"plugins/{name}-*/**/*" for name in needed))
    layer.folder("etc/rabbitmq").folder("var/lib/rabbitmq").folder("var/log/rabbitmq")
    return {"Cmd": ["rabbitmq-server"], "Env": [f"{path}:{home}/sbin", "HOME=/var/lib/rabbitmq", "LANG=C.UTF-8"]}


def _zookeeper(layer, glibc):
    server, java = Path("/usr/share/java/zookeeper.jar"), Path("/usr/lib/jvm/default-java").resolve()
    if not server.exists() or not java.exists():
        missing("zookeeper")
    with zipfile.ZipFile(server) as jar:
        manifest = re.sub(r"\r?\n ", "", jar.read("META-INF/MANIFEST.MF").decode())
    libraries = filter(Path.exists, map(Path, re.findall(r"/\S+\.jar", manifest)))
    for path in (server, server.with_name("slf4j-simple.jar"), *libraries):
        layer.copy(path, f"zookeeper/{path.name}")
    layer.programs([java / "lib/libjli.so", java / "lib/server/libjvm.so"], glibc)
    layer.copy_all(java, "bin/java", "conf/**/*", "lib/*.so", "lib/*.cfg", "lib/*.dat", "lib/modules")
    layer.copy_all(java, "lib/security/*.policy", "lib/server/classes.jsa")
    layer.file("usr/local/bin/zkServer.sh", ZOOKEEPER_SERVER, 0o755).folder("conf").folder("data")
    return {"Cmd": ["zkServer.sh", "start-foreground"], "Env": [f"PATH={PATH}:{java}/bin"]}


def _from_conda(layer, glibc, package, *names):
    """Copies programs of a conda environment, with their libraries, to the same places below /usr/local."""
    for name in names:
        found = shutil.which(name) or pytest.skip(f"needs {name} on PATH, from conda-forge's package {package}")
        path = Path(found).resolve()
        linked = subprocess.run(["ldd", path], capture_output=True, text=True).stdout  # it fails on a static program
        for each in (path, *(Path(os.path.normpath(each)) for each in re.findall(r"(/\S+) \(0x", linked))):
            inside = each.is_relative_to(path.parents[1])
            target = "usr/local" / each.relative_to(path.parents[1]) if inside else each.relative_to("/")
            if str(target) not in layer.paths | glibc.paths:
                layer.copy(each, target)


def _mongo(layer, glibc):
    _from_conda(layer, glibc, "mongodb=5.0", "mongod", "mongo")
    layer.folder("data/db")
    return {"Cmd": ["mongod"]}


def _consul(layer, glibc):
    _from_conda(layer, glibc, "consul", "consul")
    return {"Cmd": ["consul"]}


def _etcd():
    layer = _accounts(Layer()).folder("tmp", 0o1777).file("etc/nsswitch.conf", "hosts: files dns\n")
    layer.programs([program("etcd", "etcd-server"), program("etcdctl", "etcd-client")], into="usr/local/bin")
    return docker_archive("etcd:debian", [layer], Cmd=["/usr/local/bin/etcd"], Env=[f"PATH={PATH}"])


def _nats():
    server = Path(shutil.which("nats-server") or program("nats-server", "nats-server"))
    version = subprocess.run([server, "--version"], capture_output=True, text=True, check=True).stdout
    if tuple(map(int, re.findall(r"\d+", version)[:2])) < (2, 10):
        missing("nats-server, at least 2.10 as in Debian 13")
    layer = Layer().folder("tmp", 0o1777).programs([server], into="usr/local/bin")
    return docker_archive("nats:debian", [layer], Entrypoint=["/usr/local/bin/nats-server"])


def _build(name):
    if name in ("etcd", "nats"):
        return _etcd() if name == "etcd" else _nats()
    layers, config = [busybox_layer()], {"Cmd": ["sh"], "Env": [f"PATH={PATH}"]}
    if name != "busybox":
        layers += [_glibc_layer(), Layer()]
        fills = {"nginx": _nginx, "redis": _redis, "postgres": _postgres, "python": _python}
        fills |= {"erlang": _erlang, "mongo": _mongo, "consul": _consul, "zookeeper": _zookeeper, "rabbitmq": _rabbitmq}
        config |= fills[name](layers[2], layers[1])
    return docker_archive(f"{name}:debian", layers, **config)


@functools.cache
def archive(name):
    """Returns the path of an image's archive, which every user may read. It must not be changed."""
    packages = Path("/var/lib/dpkg/status")
    state = digest(Path(__file__).read_bytes() + str(packages.exists() and packages.stat().st_mtime_ns).encode())
    folder = Path(tempfile.gettempdir()) / f"capstan-test-images-{os.getuid()}"
    folder.mkdir(0o755, exist_ok=True)
    assert folder.lstat().st_uid == os.getuid(), f"{folder} belongs to another user"
    path = folder / f"{name}-{state[7:19]}.tar"
    with (folder / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not path.exists():
            older = sorted(folder.glob(f"{name}-*.tar"), key=lambda each: each.stat().st_mtime)
            for each in older[:-2]:  # another checkout may be using the newest
                each.unlink()
            path.with_suffix(".part").write_bytes(_build(name))
            path.with_suffix(".part").replace(path)
    return path


def load_into(directory, *names):
    """Loads images for the clusters in `directory`/.capstan, as `capstan image load` does, and returns them."""
    registry = Registry(Path(directory) / ".capstan" / REGISTRY)
    return [image for name in names for image in load(registry, archive(name)).values()]


def load_as(directory, *images):
    """Loads the Debian-built image of each program under the name of its official one, such as `redis:7`."""
    registry = Registry(Path(directory) / ".capstan" / REGISTRY)
    for image in images:
        load(registry, archive(Reference.parse(image).name), [image])
