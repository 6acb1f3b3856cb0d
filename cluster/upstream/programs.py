"""The command lines and files of etcd, kube-scheduler and kube-controller-manager, and the meaning of their logs.

Only etcd listens, on the address of its host. The other two serve nothing, and every path is in the cluster's folder.
"""

import json
import math
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from cluster.config.addresses import ETCD_CLIENT_PORT, ETCD_PEER_PORT
from cluster.config.feature_gates import as_flag
from cluster.config.spec import OFF, Timing
from cluster.config.timer_support import SHORTEST_LEASE
from cluster.journal.text import ERROR, INFO, WARNING

SHORTEST_RETRY = 0.25
"""The shortest time between two renewals of a Lease, in seconds."""
TURNED_OFF = (
    "persistentvolume-attach-detach-controller",  # Capstan's runs instead, which is also the driver that attaches
    "legacy-serviceaccount-token-cleaner-controller",  # it needs an apiserver that notes when a token was last used
)
_ETCD_FLAGS = {
    "snapshot_entries": "snapshot-count",
    "quota_bytes": "quota-backend-bytes",
    "max_request_bytes": "max-request-bytes",
}
_KLOG = re.compile(r"([IWEF])\d{4} [\d:.]+ +\d+ (.*)")
_KLOG_LEVELS = {"I": INFO, "W": WARNING, "E": ERROR, "F": ERROR}
_ZAP_LEVELS = {"debug": INFO, "info": INFO, "warn": WARNING}
_STARTED = re.compile(r'"Starting( Kubernetes Scheduler)?" version=')
_ACQUIRED = re.compile(r"successfully acquired lease", re.IGNORECASE)
_BECAME = re.compile(r"[0-9a-f]+ became ([a-z-]+) at term (\d+)")
_ELECTED = re.compile(r"raft\.node: [0-9a-f]+ (?:elected leader|changed leader from \w+ to) (\w+) at term (\d+)")


@dataclass(frozen=True, slots=True)
class Config:
    """The configuration of a host that runs a program.

    `folder` is the cluster's, and `address` the host's own. `server` is the URL of the apiserver on its machine, and
    `apiservers` are the bus addresses of all of them. `members` has the address of each member of the store. `options`
    are those of the store, or the user's part of the scheduler's configuration."""

    program: str
    folder: str
    address: str
    timing: Timing = field(default_factory=Timing)
    server: str = ""
    apiservers: tuple[str, ...] = ()
    members: Mapping[str, str] = field(default_factory=dict)
    options: Mapping[str, Any] = field(default_factory=dict)
    feature_gates: Mapping[str, bool] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Command:
    """The arguments of a program, and the files to write into its working directory before it starts."""

    arguments: tuple[str, ...]
    files: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Line:
    """A Line is one line of a program's log. `started` says that the program has accepted its options, and `role` has
    the fields of the journal's event of that name."""

    level: int
    text: str
    started: bool = False
    role: Mapping[str, Any] | None = None


def etcd_command(name: str, config: Config) -> Command:
    """Returns the command of the member `name`. Only holders of a certificate for the name `etcd` are served."""
    pki, options = f"{config.folder}/pki", config.options
    heartbeat = options.get("heartbeat", config.timing.raft_heartbeat)
    election = options.get("election", max(config.timing.raft_election, 10 * heartbeat))
    clients, peers = (f"https://{config.address}:{port}" for port in (ETCD_CLIENT_PORT, ETCD_PEER_PORT))
    tls = {
        "cert-file": f"{pki}/{name}.crt",
        "key-file": f"{pki}/{name}.key",
        "trusted-ca-file": f"{pki}/ca.crt",
        "client-cert-auth": "true",
    }
    flags = {
        "name": name,
        "data-dir": "etcd",
        "listen-client-urls": clients,
        "advertise-client-urls": clients,
        "listen-peer-urls": peers,
        "initial-advertise-peer-urls": peers,
        "initial-cluster": ",".join(f"{each}=https://{ip}:{ETCD_PEER_PORT}" for each, ip in config.members.items()),
        "heartbeat-interval": round(heartbeat * 1000),
        "election-timeout": round(election * 1000),
        "pre-vote": str(options.get("pre_vote", True)).lower(),  # true is the default only since 3.5
        "logger": "zap",
        "enable-grpc-gateway": "false",
        **tls,
        **{f"peer-{flag}": value for flag, value in tls.items()},
        "client-cert-allowed-hostname": "etcd",
        "peer-cert-allowed-cn": "etcd",
        **{flag: int(options[option]) for option, flag in _ETCD_FLAGS.items() if option in options},
    }
    return Command(_arguments(flags))


def scheduler_command(config: Config, lease_seconds: int) -> Command:
    timing = config.timing
    lease, deadline, retry = _election(timing, lease_seconds)
    settings = {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        **config.options,
        "clientConnection": {
            "kubeconfig": "kubeconfig",
            "qps": timing.scheduler_qps,
            "burst": int(timing.scheduler_burst),
        },
        "leaderElection": {"leaseDuration": lease, "renewDeadline": deadline, "retryPeriod": retry},
        "podInitialBackoffSeconds": math.ceil(timing.scheduler_backoff_start),
        "podMaxBackoffSeconds": math.ceil(timing.scheduler_backoff_max),
    }
    flags = {"config": "config.json", "secure-port": 0, "bind-address": config.address}
    return Command(_arguments(flags), {"config.json": json.dumps(settings), "kubeconfig": _kubeconfig(config)})


def manager_command(config: Config, lease_seconds: int) -> Command:
    """Returns the command of kube-controller-manager. Each controller gets the ServiceAccount of its own role."""
    timing, pki = config.timing, f"{config.folder}/pki"
    lease, deadline, retry = _election(timing, lease_seconds)
    eviction_rate = 0 if timing.eviction_interval == OFF else 1 / timing.eviction_interval
    durations = {
        "min-resync-period": timing.resync,
        "node-monitor-period": timing.node_monitor_period,
        "node-monitor-grace-period": timing.node_monitor_grace,
        "horizontal-pod-autoscaler-sync-period": timing.autoscaler_sync,
        "horizontal-pod-autoscaler-downscale-stabilization": timing.autoscaler_scale_down_window,
        "horizontal-pod-autoscaler-cpu-initialization-period": timing.autoscaler_cpu_initialization,
        "horizontal-pod-autoscaler-initial-readiness-delay": timing.autoscaler_initial_readiness,
    }
    flags = {
        "kubeconfig": "kubeconfig",
        "secure-port": 0,
        "bind-address": config.address,
        "controllers": ",".join(["*", *(f"-{name}" for name in TURNED_OFF)]),
        "use-service-account-credentials": "true",
        "service-account-private-key-file": f"{pki}/sa.key",
        "root-ca-file": f"{pki}/ca.crt",
        "cluster-signing-cert-file": f"{pki}/ca.crt",
        "cluster-signing-key-file": f"{pki}/ca.key",
        "flex-volume-plugin-dir": "flex-volumes",  # it creates the folder, by default in /usr/libexec
        "leader-elect-lease-duration": lease,
        "leader-elect-renew-deadline": deadline,
        "leader-elect-retry-period": retry,
        "kube-api-qps": f"{timing.manager_qps:g}",
        "kube-api-burst": int(timing.manager_burst),
        "node-eviction-rate": f"{eviction_rate:g}",
        "secondary-node-eviction-rate": f"{eviction_rate / 10:g}",
        **{flag: _duration(seconds) for flag, seconds in durations.items()},
    }
    if config.feature_gates:
        flags["feature-gates"] = as_flag(config.feature_gates)
    return Command(_arguments(flags), {"kubeconfig": _kubeconfig(config)})


def lease_seconds(timing: Timing, load: float, early_losses: int) -> int:
    """Returns the duration of a program's Lease: the profile's, but up to Kubernetes' own on a busy machine.

    `load` is the number of runnable processes per core, and `early_losses` how often in a row the program has lost its
    Lease right after taking it. A new leader opens a hundred watches at once. If that delays its first renewal too
    much it ends, and without a longer Lease each successor would do the same."""
    if timing.is_lease_set:
        return round(timing.leader_lease)
    shortest = max(SHORTEST_LEASE, math.ceil(timing.leader_lease))
    wanted = shortest * max(1, math.floor(load)) * 2 ** min(early_losses, 4)
    return max(shortest, min(wanted, math.ceil(Timing().leader_lease)))


def _election(timing: Timing, lease: int) -> tuple[str, str, str]:
    """Returns the duration of the Lease, the deadline for renewing it, and the time between two tries."""
    deadline = timing.leader_renew_deadline * lease / timing.leader_lease
    retry = timing.leader_retry if timing.is_lease_set else max(timing.leader_retry, SHORTEST_RETRY)
    return _duration(lease), _duration(deadline), _duration(retry)


def _duration(seconds: float) -> str:
    return f"{round(seconds * 1000)}ms"


def _arguments(flags: Mapping[str, object]) -> tuple[str, ...]:
    return tuple(f"--{flag}={value}" for flag, value in flags.items())


def _kubeconfig(config: Config) -> str:
    pki, name = f"{config.folder}/pki", config.program
    user = {"client-certificate": f"{pki}/{name}.crt", "client-key": f"{pki}/{name}.key"}
    cluster = {"server": config.server, "certificate-authority": f"{pki}/ca.crt"}
    return json.dumps(
        {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": name,
            "clusters": [{"name": name, "cluster": cluster}],
            "users": [{"name": name, "user": user}],
            "contexts": [{"name": name, "context": {"cluster": name, "user": name}}],
        }
    )


def read_klog(program: str, text: str) -> Line:
    """Reads a line of kube-scheduler or kube-controller-manager. Each holds the Lease that is named like it."""
    found = _KLOG.fullmatch(text)
    if found is None:
        return Line(WARNING, text)
    role = {"name": program, "role": "leader"} if _ACQUIRED.search(text) else None
    return Line(_KLOG_LEVELS[found[1]], found[2], bool(_STARTED.search(text)), role)


class EtcdLog:
    """Reads the lines of one member of etcd, and remembers the ids by which they name the members."""

    def __init__(self, name: str, config: Config) -> None:
        self._name = name
        self._by_url = {f"https://{ip}:{ETCD_PEER_PORT}": member for member, ip in config.members.items()}
        self._by_id: dict[str, str] = {}

    def read(self, text: str) -> Line:
        try:
            fields = json.loads(text)
            level, message = str(fields.pop("level")), str(fields.pop("msg"))
        except ValueError, KeyError, TypeError, AttributeError:
            return Line(WARNING, text)
        for prefix in ("added-peer", "recovered-remote-peer", "remote-peer"):
            urls = fields.get(f"{prefix}-peer-urls") or fields.get(f"{prefix}-urls") or [""]
            if urls[0] in self._by_url:
                self._by_id[fields.get(f"{prefix}-id", "")] = self._by_url[urls[0]]
        rest = (f"{key}={json.dumps(value)}" for key, value in fields.items() if key not in ("ts", "caller"))
        started = message in ("starting etcd server", "starting initial election tick advance")
        return Line(_ZAP_LEVELS.get(level, ERROR), " ".join([message, *rest]), started, self._role(message))

    def _role(self, message: str) -> Mapping[str, Any] | None:
        if became := _BECAME.fullmatch(message):
            return {"term": int(became[2]), "role": became[1], "leader": self._name if became[1] == "leader" else ""}
        if (elected := _ELECTED.fullmatch(message)) and self._by_id.get(elected[1], self._name) != self._name:
            return {"term": int(elected[2]), "role": "follower", "leader": self._by_id[elected[1]]}
        return None
