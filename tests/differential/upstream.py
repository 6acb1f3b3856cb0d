"""Kubernetes' own control plane from PATH, listening on 127.0.0.1 only.

Nothing may be created in it that makes it dial an address: no webhook, no APIService, no logs, exec or proxy.
"""

import ctypes
import http.client
import json
import os
import secrets
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from tests.differential.cases import Answer

SERVICE_RANGE = "127.77.240.0/20"
GATES = """
ClusterTrustBundle ClusterTrustBundleProjection ContainerRestartRules ContainerStopSignals DRAConsumableCapacity
DRADeviceBindingConditions DRADeviceTaints DRAExtendedResource DRAPartitionableDevices
DeploymentReplicaSetTerminatingReplicas EnvFiles HPAConfigurableTolerance HPAScaleToZero HostnameOverride ImageVolume
MaxUnavailableStatefulSet MutableCSINodeAllocatableCount RelaxedServiceNameValidation ResourceHealthStatus
StrictIPCIDRValidation
""".split()
"""These are off in 1.34, but their fields work in the release that Capstan reports."""
PATIENCE = 240
"""Seconds after which a wait ends. It only ends a run that hangs, so it is far above what a loaded machine needs."""
PR_SET_PDEATHSIG = 1


def version():
    return subprocess.run(["kube-apiserver", "--version"], capture_output=True, text=True, check=True).stdout.strip()


class Kubernetes:
    """A context in which etcd and kube-apiserver run."""

    def __init__(self, quiet):
        """An unexpected state counts as settled after `quiet` seconds without a change."""
        self._quiet = quiet

    def __enter__(self):
        with ExitStack() as self._stack:
            self.folder = Path(self._stack.enter_context(tempfile.TemporaryDirectory(prefix="kubernetes-")))
            self._processes = {}
            self._token = secrets.token_hex(16)
            self._connection = None
            self._stack.callback(self._disconnect)
            self._start_apiserver()
            self._stack = self._stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def send(self, method, url, headers, body):
        is_reused = self._connection is not None
        if not is_reused:
            trust = ssl.create_default_context(cafile=self.folder / "apiserver.crt")
            self._connection = http.client.HTTPSConnection("127.0.0.1", self._port, timeout=PATIENCE, context=trust)
        try:
            self._connection.request(method, url, body or None, {"authorization": f"Bearer {self._token}", **headers})
            response = self._connection.getresponse()
            return Answer.parse(response.status, response.read(), response.getheader("Warning", ""))
        except (OSError, http.client.HTTPException) as error:
            # The server ends a connection that was idle for long, and also one whose handler panics.
            self._disconnect()
            self._check_processes()
            return self.send(method, url, headers, body) if is_reused else Answer(599, {"message": repr(error)})

    def wait(self, what):
        """Yields again and again, with a pause in between. Raises TimeoutError if the caller never stops."""
        end, pause = time.monotonic() + PATIENCE, 0.02
        while time.monotonic() < end:
            yield
            self._check_processes()
            time.sleep(pause := min(0.5, pause * 1.5))
        raise TimeoutError(f"Kubernetes did not show {what} within {PATIENCE} s")

    def start_controllers(self):
        """Starts kube-controller-manager and kube-scheduler, which listen on no port."""
        cluster = {"server": f"https://127.0.0.1:{self._port}", "certificate-authority": "apiserver.crt"}
        config = {
            "current-context": "it",
            "clusters": [{"name": "it", "cluster": cluster}],
            "users": [{"name": "it", "user": {"token": self._token}}],
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
        }
        (self.folder / "kubeconfig").write_text(json.dumps(config))
        shared = {"kubeconfig": "kubeconfig", "bind-address": "127.0.0.1", "secure-port": 0, "leader-elect": "false"}
        # With these gates, both would wait for kinds that the apiserver does not serve.
        gates = ",".join(gate for gate in self._gates.split(",") if not gate.startswith(("DRA", "ClusterTrust")))
        shared |= {"feature-gates": gates, "kube-api-qps": 200, "kube-api-burst": 400}
        self._start("kube-scheduler", shared)
        own = {"root-ca-file": "apiserver.crt", "flex-volume-plugin-dir": self.folder / "flex"}
        self._start("kube-controller-manager", shared | own | {"node-monitor-grace-period": "1h"})

    def settle(self, look, is_expected):
        """Returns what `look` returns once that has stayed the same for a while, a short one if it is as expected."""
        state = None
        for _ in self.wait("a settled state"):
            if (latest := look()) != state or latest is None:
                state, since = latest, time.monotonic()
            elif time.monotonic() > since + (1 if is_expected(state) else self._quiet):
                return state

    def _start_apiserver(self):
        client, peer, self._port = (self._reserve_port() for _ in range(3))
        (self.folder / "tokens.csv").write_text(f"{self._token},kubernetes-admin,,system:masters\n")
        key = ec.generate_private_key(ec.SECP256R1())
        pem = key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption())
        (self.folder / "sa.key").write_bytes(pem)
        usage = subprocess.run(["kube-apiserver", "--help"], capture_output=True, text=True).stdout
        self._gates = ",".join(f"{gate}=true" for gate in GATES if f":{gate}=true|false" in usage)
        store, peers = f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}"
        urls = {"listen-client-urls": store, "advertise-client-urls": store, "listen-peer-urls": peers}
        urls |= {"initial-advertise-peer-urls": peers, "initial-cluster": f"default={peers}"}
        self._start("etcd", {"data-dir": "etcd", **urls})
        for _ in self.wait("a listening etcd"):  # kube-apiserver gives up if etcd does not answer within 20 s
            with suppress(OSError), socket.create_connection(("127.0.0.1", client)):
                break
        flags = {
            "etcd-servers": store,
            "bind-address": "127.0.0.1",
            "advertise-address": "127.0.0.1",
            "secure-port": self._port,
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
            "feature-gates": self._gates,
        }
        self._start("kube-apiserver", flags)
        for _ in self.wait("that it is ready"):
            with suppress(OSError):  # the certificate is not written yet
                if self.send("GET", "/readyz", {}, b"").is_success:
                    break

    def _reserve_port(self):
        """Returns a port that the kernel gives to no other program while this context lasts.

        The socket is bound and does not listen. A server that also sets SO_REUSEADDR, as Go's do, can still bind it.
        """
        holder = self._stack.enter_context(socket.socket())
        holder.bind(("127.0.0.1", 0))
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        return holder.getsockname()[1]

    def _start(self, program, flags):
        with (self.folder / f"{program}.log").open("wb") as log:
            process = self._processes[program] = subprocess.Popen(
                [program, *(f"--{name}={value}" for name, value in flags.items())],
                cwd=self.folder,
                # Without proxies, and without variables that etcd reads as flags. Go collects less garbage at 400.
                env={"PATH": os.environ["PATH"], "GOGC": "400"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                preexec_fn=_end_with_parent if sys.platform == "linux" else None,
            )
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)

    def _check_processes(self):
        for program, process in self._processes.items():
            if process.poll() is not None:
                log = (self.folder / f"{program}.log").read_text(errors="replace")
                raise RuntimeError(f"{program} has ended with status {process.returncode}:\n{log[-2000:]}")

    def _disconnect(self):
        if self._connection is not None:
            self._connection.close()
            self._connection = None


def _end_with_parent():
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
