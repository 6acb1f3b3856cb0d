"""Makes the images that the tests name, from Kubernetes' test programs and the Debian packages of this machine."""

import shutil
import sys
import tempfile
from pathlib import Path

from nodes.images.load import load
from nodes.images.registry import REGISTRY, Registry
from tests.debian_images import PATH, Layer, busybox_layer, docker_archive, load_as, program

TOOLS = {
    "bash": "bash",
    "curl": "curl",
    "dig": "bind9-dnsutils",
    "getent": "libc-bin",
    "hostname": "hostname",
    "ip": "iproute2",
    "nc.openbsd": "netcat-openbsd",
    "ss": "iproute2",
}
"""The programs that tests call inside of agnhost's image, with their packages."""
SERVERS = {"busybox": "busybox-static", "etcd": "etcd-server", "etcdctl": "etcd-client", "nginx": "nginx"}
E2E = "gcr.io/kubernetes-e2e-test-images"
DOCUMENTS = "/usr/local/apache2/htdocs"


def check_packages():
    absent = {package for name, package in (TOOLS | SERVERS).items() if shutil.which(name, path=PATH) is None}
    if absent:
        sys.exit(f"The tests' images need more programs. Run: apt-get install {' '.join(sorted(absent))}")


def load_all(cache, directory):
    """Loads the images for the clusters in `directory`/.capstan."""
    load_as(directory, "nginx:1.14-alpine", "nginx:1.15-alpine", "k8s.gcr.io/etcd:3.4.13-0")
    registry, base = Registry(directory / ".capstan" / REGISTRY), busybox_layer()
    for name, layers, config in _images(cache / "bin", cache / "source/test/images"):
        with tempfile.NamedTemporaryFile(dir=directory) as file:
            Path(file.name).write_bytes(docker_archive(name, [base, *layers], Env=[f"PATH={PATH}"], **config))
            load(registry, Path(file.name))


def _images(built, source):
    """Yields the name of each image, its layers above busybox, and its configuration."""
    yield "busybox:1.29", [], {"Cmd": ["sh"]}
    yield "k8s.gcr.io/pause:3.2", [_script("pause", "sleep 2147483647")], {"Entrypoint": ["/pause"]}
    httpd = _script("bin/httpd-foreground", f"httpd -f -h {DOCUMENTS}").file(f"{DOCUMENTS}/index.html", "It works!\n")
    for tag in ("2.4.38-alpine", "2.4.39-alpine"):
        yield f"httpd:{tag}", [httpd], {"Cmd": ["httpd-foreground"]}

    tools = Layer().programs([program(*each) for each in TOOLS.items()], into="usr/bin")
    tools.file("etc/nsswitch.conf", "hosts: files dns\n").symlink("usr/bin/nc", "nc.openbsd")
    # Busybox's shell would run its own nc, whatever PATH says.
    tools.symlink("bin/sh", "/usr/bin/bash").symlink("bin/bash", "/usr/bin/bash")
    yield f"{E2E}/jessie-dnsutils:1.0", [tools], {"Cmd": ["bash"]}

    agnhost = Layer().copy(built / "agnhost", "agnhost").symlink("agnhost-2", "agnhost").folder("uploads")
    for name in ("localhost.crt", "localhost.key"):
        agnhost.copy(source / "agnhost/porter" / name, name)
    yield "k8s.gcr.io/e2e-test-images/agnhost:2.21", [tools, agnhost], {"Entrypoint": ["/agnhost"], "Cmd": ["pause"]}
    page = Layer().copy(source / "nautilus/html/data.json", "data.json")
    yield f"{E2E}/nautilus:1.0", [agnhost, page], {"Entrypoint": ["/agnhost"], "Cmd": ["test-webserver"]}

    yield f"{E2E}/nonewprivs:1.0", [Layer().file("bin/nnp", (built / "nnp").read_bytes(), 0o6755)], {"Cmd": ["nnp"]}
    # The gate was off in release 1.17, which the test names. It needs an API version that Kubernetes has removed.
    server = {"Entrypoint": ["/sample-apiserver", "--feature-gates=APIPriorityAndFairness=false"]}
    yield f"{E2E}/sample-apiserver:1.17", [Layer().copy(built / "sample-apiserver", "sample-apiserver")], server


def _script(path, command):
    """Returns a layer with a program that runs the command and, even as process 1, ends on SIGTERM."""
    return Layer().file(path, f"#!/bin/sh\ntrap 'exit 0' TERM INT\n{command} &\nwait $!\n", 0o755)
