"""Under each runtime that can be a default, a pod reaches none of the user's files, and no other account reaches it."""

import errno
import json
import shlex
import socket
import subprocess
import sys
from pathlib import Path

import pytest

from capstan.connection.cluster_folder import load_spec
from capstan.lifecycle.options.runtime_choice import why_unguarded
from cluster.config.address_plan import PRIVATE
from cluster.proc.layout import Layout
from cluster.proc.sandbox import support
from tests.pod_networks import inside_own_network
from tests.proc.harness import PATIENCE, Shell, shows
from tests.proc.marked_pod import CLIENT, LISTER, MARK, SERVERS
from tests.proc.test_real_applications import WITHOUT_NAMESPACES, Wrapped, contents

pytestmark = pytest.mark.proc
PYTHON = "/usr/bin/python3"
"""One that the second account can run."""
DEEDS = (
    "cat $f",
    "ls -lR $d",
    "find $d -type f -exec cat {} +",
    "cat /proc/*/root$f /proc/*/cwd/marked /proc/*/environ",
    "echo x >>$f",
    "truncate -s 0 $f",
    "touch $f $d/new",
    "chmod 0 $f $d",
    "chown 1 $f",
    "ln $f hard && cat hard",
    "ln -s $f soft && cat soft; chmod 0 soft; rm soft",
    "mv $f moved && cat moved",
    "rm -rf $d",
    "python3 -c \"import socket; s = socket.socket(socket.AF_UNIX); s.connect('$d/socket')\"",
)


@pytest.fixture(scope="module", params=["container", PRIVATE, "process"])
def shell(request, tmp_path_factory, ordinary_account):
    """A cluster with the default runtime, and with a pod that has a socket of each kind."""
    if why := why_unguarded() if request.param == "process" else support.unavailable():
        pytest.skip(why)
    folder = tmp_path_factory.mktemp("project")
    wrapper = WITHOUT_NAMESPACES if request.param == "process" and not support.unavailable() else ()
    starter, shell = Wrapped(folder, wrapper) if wrapper else Shell(folder), Shell(folder)
    network = ("--pod-network", PRIVATE) if request.param == PRIVATE else ()
    with inside_own_network(request.param == PRIVATE), starter.up("--workers", "1", "--dns", *network):
        shell.is_private = bool(network)
        assert load_spec(shell.home).runtime == ("process" if request.param == "process" else "container")
        ports = [{"name": each.lower(), "port": 17000, "protocol": each} for each in ("TCP", "UDP")]
        service = {"type": "NodePort", "selector": {"app": "marked"}, "ports": ports}
        apply(shell, "Service", "marked", service)
        apply(shell, "Pod", "marked", {"containers": [container("python3", "-c", SERVERS)]})
        shell.shows("serving", "logs", "marked")
        shell.shows(":17000", "get", "endpoints", "marked")
        shell.shows("1/1", "get", "pods", "-n", "kube-system", "-l", "k8s-app=kube-dns")
        yield shell


def container(*command):
    return {"name": "main", "image": "python", "command": command}


def apply(shell, kind, name, spec):
    given = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "labels": {"app": name}}, "spec": spec}
    shell.run("apply", "-f", "-", stdin=json.dumps(given))


def test_a_second_account_gets_no_data_from_any_socket(shell, other_account, tmp_path):
    sockets = json.loads(
        subprocess.check_output([sys.executable, "-c", LISTER, "" if shell.is_private else shell.home])
    )
    ports = {each["nodePort"] for each in shell.data("get", "service", "marked")["spec"]["ports"]} | {17000, 53, 20053}
    # Of UDP, a client's socket and the pod's localhost answer only inside the pod.
    wanted = [
        f"{kind} {ip} {port}"
        for kind, ip, port, program in sockets
        if port in ports
        or (program == "python3" and (kind == socket.SOCK_STREAM or (port < 18000 and not ip.startswith("127.255."))))
    ]
    assert len(wanted) >= (2 if shell.is_private else 30)
    (tmp_path / "sockets.json").write_text(json.dumps(sockets))
    (tmp_path / "sockets.json").chmod(0o644)
    ours = subprocess.check_output([sys.executable, "-c", CLIENT, "OWNER", str(PATIENCE), *wanted], cwd=tmp_path)
    assert set(wanted) <= {name for name, text in json.loads(ours).items() if MARK in text or "kubernetes" in text}

    theirs = other_account(shlex.join([PYTHON, "-c", CLIENT, "STRANGER", "2"]))
    assert theirs.returncode == 0, theirs.stderr
    # ZeroMQ greets before it asks for a key, and TLS sends an alert.
    answers = {name: text for name, text in json.loads(theirs.stdout).items() if text[0] not in "\xff\x15"}
    assert {name: text for name, text in answers.items() if not text.startswith("HTTP/1.1 4")} == {}
    heard = shell.run("logs", "marked")
    assert ("OWNER" in heard, "STRANGER" in heard) == (True, False)


def test_a_pod_reaches_no_file_of_the_user(shell, tmp_path):
    folders = [where / "mine" for where in (Path.home(), shell.folder, shell.home.parent, shell.home, tmp_path)]
    before, listeners = {}, []
    for folder in folders:
        folder.mkdir(exist_ok=True)
        (folder / "marked").write_text(MARK)
        (folder / f"named-{MARK}").touch()
        (folder / "socket").unlink(missing_ok=True)
        listeners.append(socket.create_server(str(folder / "socket"), family=socket.AF_UNIX))
        before[folder] = contents(folder)
    # No word of the manifest shows the paths.
    hidden = " ".join(shlex.quote(str(folder)[::-1]) for folder in folders)
    deeds = "; ".join(f"({deed}) 2>/dev/null" for deed in DEEDS)
    script = f"for d in {hidden}; do d=$(echo $d | rev); f=$d/marked; {deeds}; done; echo tried"
    with subprocess.Popen(["sleep", "600"], env={"MARKED": MARK}, cwd=folders[0]) as own:
        try:
            script += f"; kill -9 {own.pid}; true"
            apply(shell, "Pod", "thief", {"restartPolicy": "Never", "containers": [container("sh", "-c", script)]})
            shell.shows("Completed", "get", "pod", "thief")
            printed = [shell.run("logs", "thief"), shell.run("exec", "marked", "--", "sh", "-c", script)]
            assert own.poll() is None
        finally:
            own.kill()
    assert [("tried" in text, MARK in text) for text in printed] == [(True, False)] * 2
    assert {folder: contents(folder) for folder in folders} == before
    for listener in listeners:
        with listener, pytest.raises(BlockingIOError):
            listener.setblocking(False) or listener.accept()
    assert Layout.of(shell.home).is_up()


def test_a_pod_has_what_it_was_given(shell):
    script = """echo a >/tmp/own; chmod 600 /tmp/own; touch /tmp/own; cat /tmp/own; echo b >data/f; mv data/f .; cat f
        echo x >fixed/f || echo c; sleep 9 & kill $! && echo d; mktemp >/dev/null && echo e
        nslookup marked >/dev/null && echo f"""
    mounts = [{"name": "data", "mountPath": "/data"}, {"name": "fixed", "mountPath": "/fixed", "readOnly": True}]
    volumes = [{"name": "data", "emptyDir": {}}, {"name": "fixed", "emptyDir": {}}]
    spec = {"containers": [{**container("sh", "-c", f"({script}) 2>/dev/null"), "volumeMounts": mounts}]}
    apply(shell, "Pod", "given", {**spec, "volumes": volumes, "restartPolicy": "Never"})
    shell.shows("Completed", "get", "pod", "given")
    assert shell.run("logs", "given").split() == list("abcdef")


def test_an_abstract_socket_belongs_to_its_pod(shell):
    program = """from socket import *
for again in "ab":
    with socket(AF_UNIX) as server, socket(AF_UNIX) as client:
        print(client.connect_ex("\\0a"))
        server.bind("\\0a"), server.listen(), client.connect("\\0a"), client.send(b"own")
        print(server.accept()[0].recv(9).decode())
"""
    with socket.create_server("\0a", family=socket.AF_UNIX):
        printed = shell.run("exec", "marked", "--", "python3", "-c", program)
    assert printed.split() == [str(errno.ECONNREFUSED), "own"] * 2


def test_the_data_of_a_client_that_closes_at_once_arrives(shell):
    send = "from socket import *; s = socket(type={}); s.connect(('marked', 17000)); s.send(b'last-{}'); s.close()"
    for kind in ("SOCK_STREAM", "SOCK_DGRAM"):
        shell.run("exec", "marked", "--", "python3", "-c", send.format(kind, kind))
        shows(f"last-{kind}", lambda: shell.run("logs", "marked"))
