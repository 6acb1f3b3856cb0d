"""Debian's nginx, Redis and PostgreSQL as pods, from the manifests in `applications`, which would suit any cluster."""

import json
import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from cluster.proc.sandbox import support
from tests import debian_images
from tests.proc.harness import LAUNCH, PATIENCE, Done, Shell, shows, until
from tests.subnets import OTHER_SUBNET

pytestmark = pytest.mark.proc

APPLICATIONS = Path(__file__).with_name("applications")
OPTIONS = ("--workers", "2", "--dns")
"""The options of `up`. With `--dns` given, kube-dns asks no server outside of the cluster."""
FORBID = 'echo 0 >/proc/sys/user/max_user_namespaces && exec "$@"'
WITHOUT_NAMESPACES = ("unshare", "--user", "--map-root-user", "sh", "-c", FORBID, "sh")
"""A prefix that runs a command where user namespaces are forbidden. It sets that limit in a user namespace of its own,
so the machine's setting stays as it is."""


class Wrapped(Shell):
    """A shell whose commands are started by another program, such as `unshare`."""

    def __init__(self, folder, wrapper):
        super().__init__(folder)
        self.wrapper = wrapper

    def attempt(self, *words, stdin=""):
        done = subprocess.run(
            [*self.wrapper, sys.executable, LAUNCH, *map(str, words)],
            cwd=self.folder,
            env={**os.environ, "HOME": str(self.folder), "TMPDIR": str(self.folder)},
            input=stdin,
            capture_output=True,
            text=True,
            timeout=2 * PATIENCE,
        )
        return Done(done.returncode, done.stdout, done.stderr)

    def run(self, *words, status=0, stdin=""):
        done = self.attempt(*words, stdin=stdin)
        assert done.status == status, f"{words}: exit status {done.status}\n{done.text}"
        return done.text


def need_containers():
    if why := support.unavailable():
        pytest.skip(f"namespaces are forbidden: {why}")


def contents(folder):
    """Returns the mode, the time of the last change and the bytes of everything in a folder."""
    found = {path: path.lstat() for path in (folder, *folder.rglob("*"))}
    return {
        path: (s.st_mode, s.st_ctime_ns, stat.S_ISREG(s.st_mode) and path.read_bytes()) for path, s in found.items()
    }


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    """A cluster with all applications. Its folder also has the user's own files, which nothing may change."""
    need_containers()
    shell = Shell(tmp_path_factory.mktemp("applications"))
    (shell.folder / "mine" / "letters").mkdir(parents=True)
    for name in ("notes.txt", ".hidden", "letters/first.txt"):
        shell.file(f"mine/{name}", "the user's own\n")
    shell.before = contents(shell.folder / "mine")
    for name in debian_images.NAMES:
        shell.run("image", "load", debian_images.archive(name))
    with shell.up(*OPTIONS):
        shell.run("apply", "-f", APPLICATIONS)
        ready(shell, "client")
        yield shell
    assert contents(shell.folder / "mine") == shell.before


def ready(shell, prefix, count=1):
    """Waits for so many pods whose names begin with `prefix`, and returns them. None may have needed a restart."""

    def found():
        pods = [pod for pod in shell.data("get", "pods")["items"] if pod["metadata"]["name"].startswith(prefix)]
        statuses = [each for pod in pods for each in pod["status"].get("containerStatuses", [{"ready": False}])]
        assert not any(each.get("restartCount") for each in statuses), shell.run("describe", "pods")
        return len(pods) == count and all(each["ready"] for each in statuses) and pods

    return until(found, lambda: shell.run("describe", "pods"))


def inside(shell, pod, *command):
    return shell.run("exec", pod, "--", *command).strip()


def fetch(shell, url):
    """Returns a page. A pod is ready a moment before its Service leads to it."""
    return until(lambda: shell.attempt("exec", "client", "--", "wget", "-qO-", url).out.strip(), url)


def redis(shell, *words):
    shell.shows("PONG", "exec", "client", "--", "redis-cli", "-h", "cache", "ping")
    return inside(shell, "client", "redis-cli", "-h", "cache", *words)


def sql(shell, pod, query):
    return shell.attempt("exec", pod, "-c", "postgres", "--", "psql", "-U", "postgres", "-qtAc", query).text.strip()


def test_the_manifests_do_not_know_where_they_run():
    texts = [file.read_text().lower() for file in APPLICATIONS.iterdir()]
    assert texts
    assert not [text for text in texts if "capstan" in text or "$home" in text]


def test_nginx_is_configured_by_a_config_map(shell):
    [pod] = ready(shell, "web-")
    assert fetch(shell, "http://web") == "Welcome to the shop."
    assert fetch(shell, "http://web.default.svc.cluster.local/host") == pod["metadata"]["name"]
    shell.shows('"GET /host HTTP/1.1" 200', "logs", "deployment/web")  # the image's log is a link to /dev/stdout


def test_the_data_of_redis_outlives_its_pod(shell):
    [old] = ready(shell, "cache-0")
    assert redis(shell, "set", "basket", "three apples") == "OK"
    inside(shell, "cache-0", "touch", "/scratch")
    shell.run("delete", "pod", "cache-0")
    [new] = ready(shell, "cache-0")
    assert new["metadata"]["uid"] != old["metadata"]["uid"]
    assert redis(shell, "get", "basket") == "three apples"
    assert "No such file" in shell.run("exec", "cache-0", "--", "ls", "/scratch", status=1)


def test_each_replica_reaches_its_own_sidecar_on_localhost(shell):
    for pod in ready(shell, "app-", 2):
        ip = pod["status"]["podIP"]
        assert fetch(shell, f"http://{ip}") == pod["metadata"]["name"]
        for address in (ip, "127.0.0.1"):
            assert "refused" in shell.run("exec", "client", "--", "wget", "-qO-", f"http://{address}:8080", status=1)


def test_an_init_container_takes_its_ordinal_from_hostname(shell):
    ready(shell, "db-", 2)
    for ordinal in range(2):
        assert f"my ordinal is {ordinal}\n" in shell.run("logs", f"db-{ordinal}", "-c", "role")
    assert [sql(shell, pod, "select pg_is_in_recovery()") for pod in ("db-0", "db-1")] == ["f", "t"]


def test_a_replica_of_postgres_finds_its_primary_by_name(shell):
    _, replica = ready(shell, "db-", 2)
    assert sql(shell, "db-0", "create table fruit as select 'quince' as name") == ""
    shows("quince", lambda: sql(shell, "db-1", "select name from fruit"))
    assert sql(shell, "db-1", "select sender_host, sender_port from pg_stat_wal_receiver") == "db-0.db|5432"
    assert sql(shell, "db-0", "select client_addr from pg_stat_replication") == replica["status"]["podIP"]
    assert "read-only transaction" in sql(shell, "db-1", "delete from fruit")


def test_entry_points_drop_from_root(shell):
    # `ps` shows every process as that of the user who looks. The map says which user a process is to the kernel.
    users = "for p in $(pidof {}); do awk '{{ print $1 }}' /proc/$p/uid_map /proc/$p/gid_map | xargs; done | sort -u"
    ready(shell, "", 7)
    assert inside(shell, "cache-0", "id", "-u") == "0"
    assert inside(shell, "cache-0", "cat", "/proc/1/uid_map").split()[0] == "999"
    assert inside(shell, "cache-0", "sh", "-c", users.format("redis-server")) == "999 999"
    assert inside(shell, "deployment/web", "sh", "-c", users.format("nginx")).splitlines() == ["0 0", "101 101"]
    assert inside(shell, "cache-0", "awk", "/^CapEff/ { print $2 }", "/proc/1/status") == "0" * 16
    of_the_server = "create temp table t (line text); copy t from program 'id; ps -o pid,user,comm'; table t"
    identity, _, first, *_ = sql(shell, "db-0", of_the_server).splitlines()
    assert identity.startswith("uid=999(postgres) gid=999(postgres)")
    assert first.split() == ["1", "postgres", "postgres"]


def test_a_replica_falls_behind_in_a_partition_and_catches_up(shell):
    ready(shell, "db-", 2)
    assert sql(shell, "db-0", "create table orders as select 'before' as name") == ""
    shows("before", lambda: sql(shell, "db-1", "table orders"))
    shell.run("partition", "pod:db-0 | pod:db-1")
    try:
        assert sql(shell, "db-0", "insert into orders values ('during')") == ""
        ask = ("pg_isready", "--host", "db-0.db", "--timeout", "2")
        assert "no response" in shell.run("exec", "db-1", "-c", "postgres", "--", *ask, status=2)
        assert sql(shell, "db-1", "table orders") == "before"
        assert inside(shell, "client", "nc", "db-0.db", "5432", "-e", "echo") == ""  # others still reach it

        def both_hit():  # the replica's stream, which the primary writes to after its commit, and pg_isready
            [fault] = shell.data("faults")
            assert fault["connections"]["passed"] == 0
            return fault["connections"]["hit"] >= 2

        until(both_hit)
    finally:
        shell.run("heal")
    shows("during", lambda: sql(shell, "db-1", "table orders"))


@pytest.mark.parametrize("volume", [False, True])
@pytest.mark.parametrize("image", ["busybox", "busybox:debian"])
def test_a_pod_that_deletes_all_it_sees_leaves_the_users_folder_alone(shell, image, volume):
    mine, name = shell.folder / "mine", f"sweeper-{image.replace(':', '-')}-{int(volume)}"
    script = f"""
        find {mine} -type f 2>/dev/null | sed 's/^/sees /'
        chmod -R a+rwx {mine}; echo page >{mine}/notes.txt; find {mine} -mindepth 1 -delete
        mkdir -p {mine} && echo page >{mine}/index.html && echo "wrote $(ls -A {mine})"; true
    """
    container = {"name": "sweeper", "image": image, "command": ["sh", "-c", script]}
    spec = {"restartPolicy": "Never", "containers": [container]}
    if volume:
        container["volumeMounts"] = [{"name": "pages", "mountPath": str(mine)}]
        spec["volumes"] = [{"name": "pages", "emptyDir": {}}]
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}
    shell.run("apply", "-f", "-", stdin=json.dumps(pod))
    shell.shows("Completed", "get", "pod", name)
    log = shell.run("logs", name)
    shell.run("delete", "pod", name)
    assert contents(mine) == shell.before
    assert ("sees " in log, "wrote index.html\n" in log) == (False, True), log


def test_postgres_accepts_the_modes_of_its_data_after_down_and_up(shell):
    """It comes last, because it restarts every container."""
    ready(shell, "db-", 2)
    assert sql(shell, "db-0", "create table lasting as select 'medlar' as name") == ""
    shell.run("down")
    assert {path.lstat().st_uid for path in shell.home.rglob("PG_VERSION")} == {os.getuid()} != {0}
    shell.run("up")
    shows("medlar", lambda: sql(shell, "db-0", "table lasting"))


@pytest.mark.soak
def test_without_namespaces_up_falls_back_and_a_real_image_waits(tmp_path):
    shell = Wrapped(tmp_path, () if support.unavailable() else WITHOUT_NAMESPACES)
    debian_images.load_into(tmp_path, "nginx")
    assert "namespaces are forbidden" in shell.run("up", "--runtime", "container", status=1)
    assert not shell.home.exists()
    with shell.up("--dns", "--subnet", OTHER_SUBNET) as printed:
        *_, lost, remedy = printed.splitlines()
        assert "plain processes here (--runtime process): no real images" in lost
        assert remedy.startswith("Namespaces are forbidden (")
        assert not shell.wrapper or "`sudo sysctl user.max_user_namespaces=15000` allows them" in remedy
        client = Shell(tmp_path)  # its commands cost less, and these ask only the cluster
        client.run("apply", "-f", APPLICATIONS / "nginx.yaml")
        client.shows("CreateContainerError", "get", "pods")
        [pod] = client.data("get", "pods")["items"]
        waiting = pod["status"]["containerStatuses"][0]["state"]["waiting"]
        assert 'image "nginx:debian" needs the runtime `container`' in waiting["message"]
        assert "namespaces are forbidden" in shell.attempt("doctor").text.lower()
        # Built-in images still run, also on a port below 1024, which root of a user namespace may not bind.
        client.shows("1/1", "get", "pods", "-n", "kube-system", "-l", "k8s-app=kube-dns")
