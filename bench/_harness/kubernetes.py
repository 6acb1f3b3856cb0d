"""Kubernetes' own control plane from PATH, listening on 127.0.0.1 only, for `bench api` and the differential suite.

Nothing may be created in it that makes it dial an address: no webhook, no APIService, no logs, exec or proxy.
"""

import ctypes
import http.client
import json
import os
import secrets
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Self

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
HOST = "127.0.0.1"
SERVICE_RANGE = "127.77.240.0/20"
PATIENCE = 240
"""Seconds after which a wait ends. It only ends a run that hangs, so it is far above what a loaded machine needs."""
PR_SET_PDEATHSIG = 1

Flags = Mapping[str, object]


def missing(*programs: str) -> str:
    """Returns a sentence that names the programs which are not on PATH and the remedy, or "" if all are there."""
    absent = [name for name in programs or PROGRAMS if shutil.which(name) is None]
    if not absent:
        return ""
    return f"not on PATH: {', '.join(absent)} (install conda-forge's kubernetes-server and Debian's etcd-server)"


def version() -> str:
    return subprocess.run(["kube-apiserver", "--version"], capture_output=True, text=True, check=True).stdout.strip()


class ControlPlane:
    """A context in which etcd and kube-apiserver run, with their files in a new folder below `parent`.

    `flags` are added to those of kube-apiserver, and `environment` to the variables of all programs."""

    def __init__(self, parent: Path | None, flags: Flags, environment: Mapping[str, str]) -> None:
        self._parent = parent
        self._flags = flags
        self._environment = environment
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.token = secrets.token_hex(16)
        """The bearer token of an administrator."""

    def __enter__(self) -> Self:
        with ExitStack() as self._stack:
            made = tempfile.TemporaryDirectory(prefix="kubernetes-", dir=self._parent)
            self.folder = Path(self._stack.enter_context(made))
            self.certificate = self.folder / "apiserver.crt"
            self._start_apiserver()
            self._stack = self._stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def connect(self) -> http.client.HTTPSConnection:
        trust = ssl.create_default_context(cafile=self.certificate)
        return http.client.HTTPSConnection(HOST, self.port, timeout=PATIENCE, context=trust)

    def wait(self, what: str) -> Iterator[None]:
        """Yields again and again, with a pause in between. Raises TimeoutError if the caller never stops."""
        end, pause = time.monotonic() + PATIENCE, 0.02
        while time.monotonic() < end:
            yield
            self.check_processes()
            time.sleep(pause := min(0.5, pause * 1.5))
        raise TimeoutError(f"Kubernetes did not show {what} within {PATIENCE} s")

    def wait_for_path(self, path: str) -> None:
        """Returns when a GET of the path succeeds."""
        for _ in self.wait(path):
            # At first the certificate is not written yet.
            with suppress(OSError, http.client.HTTPException), closing(self.connect()) as connection:
                connection.request("GET", path, headers={"authorization": f"Bearer {self.token}"})
                if connection.getresponse().status == 200:
                    return

    def start_manager_and_scheduler(self, both: Flags, manager: Flags) -> None:
        """Starts kube-controller-manager and kube-scheduler, which listen on no port, with these further flags."""
        self.write_kubeconfig()
        shared = {"kubeconfig": "kubeconfig", "bind-address": HOST, "secure-port": 0, "leader-elect": "false", **both}
        self.start("kube-scheduler", shared)
        own = {"root-ca-file": self.certificate.name, "flex-volume-plugin-dir": self.folder / "flex", **manager}
        self.start("kube-controller-manager", shared | own)

    def write_kubeconfig(self) -> None:
        cluster = {"server": f"https://{HOST}:{self.port}", "certificate-authority": self.certificate.name}
        config = {
            "current-context": "it",
            "clusters": [{"name": "it", "cluster": cluster}],
            "users": [{"name": "it", "user": {"token": self.token}}],
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
        }
        (self.folder / "kubeconfig").write_text(json.dumps(config))

    def start(self, program: str, flags: Flags) -> None:
        with (self.folder / f"{program}.log").open("wb") as log:
            process = self.processes[program] = subprocess.Popen(
                [program, *(f"--{name}={value}" for name, value in flags.items())],
                cwd=self.folder,
                # Without proxies, and without variables that etcd reads as flags.
                env={"PATH": os.environ["PATH"], **self._environment},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                preexec_fn=_end_with_parent if sys.platform == "linux" else None,
            )
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)

    def check_processes(self) -> None:
        """Raises RuntimeError, with the end of its log, if a program has ended."""
        for program, process in self.processes.items():
            if process.poll() is not None:
                log = (self.folder / f"{program}.log").read_text(errors="replace")
                raise RuntimeError(f"{program} has ended with status {process.returncode}:\n{log[-2000:]}")

    def _start_apiserver(self) -> None:
        client, peer, self.port = (self._reserve_port() for _ in range(3))
        (self.folder / "tokens.csv").write_text(f"{self.token},kubernetes-admin,,system:masters\n")
        key = ec.generate_private_key(ec.SECP256R1())
        pem = key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption())
        (self.folder / "sa.key").write_bytes(pem)
        store, peers = f"http://{HOST}:{client}", f"http://{HOST}:{peer}"
        urls = {"listen-client-urls": store, "advertise-client-urls": store, "listen-peer-urls": peers}
        urls |= {"initial-advertise-peer-urls": peers, "initial-cluster": f"default={peers}"}
        self.start("etcd", {"data-dir": "etcd", **urls})
        for _ in self.wait("a listening etcd"):  # kube-apiserver gives up if etcd does not answer within 20 s
            with suppress(OSError), socket.create_connection((HOST, client)):
                break
        flags = {
            "etcd-servers": store,
            "bind-address": HOST,
            "advertise-address": HOST,
            "secure-port": self.port,
            "endpoint-reconciler-type": "none",
            "cert-dir": ".",
            "token-auth-file": "tokens.csv",
            "authorization-mode": "Node,RBAC",
            "service-account-key-file": "sa.key",
            "service-account-signing-key-file": "sa.key",
            "service-account-issuer": "https://kubernetes.default.svc.cluster.local",
            "service-cluster-ip-range": SERVICE_RANGE,
            "allow-privileged": "true",
            "enable-admission-plugins": "NodeRestriction",
        }
        self.start("kube-apiserver", {**flags, **self._flags})
        self.wait_for_path("/readyz")

    def _reserve_port(self) -> int:
        """Returns a port that the kernel gives to no other program while this context lasts.

        The socket is bound and does not listen. A server that also sets SO_REUSEADDR, as Go's do, can still bind it.
        """
        holder = self._stack.enter_context(socket.socket())
        holder.bind((HOST, 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return int(holder.getsockname()[1])


def _end_with_parent() -> None:
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
