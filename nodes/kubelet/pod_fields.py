"""Every field of a pod, and what the runtimes do about it, so that none is accepted and ignored in silence.

A field is in `DONE`, in `REFUSED` or in a row of `GAPS`. A test holds these tables against the API's schema, against
the remarks of `explain`, and against the table in docs/reference/pod-fields.md.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import cluster.api.core.kinds  # noqa: F401 - declares the pod's schema
from cluster.api import views
from cluster.api.core.sysctls import is_of_network
from cluster.api.schemas.schema import REGISTRY, ListOf, Struct, Type
from cluster.api.service_account import SERVICE_ACCOUNT
from nodes.kubelet.observed_state import Object

EVENT_REASON = "FieldsNotApplied"
DEFAULT_CAPABILITIES = frozenset(
    ("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE")
) | {"SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"}
"""containerd's, without NET_RAW: a raw socket needs that capability on the machine's own network."""

DONE: Mapping[str, str] = {
    "PodSpec": "containers initContainers ephemeralContainers volumes restartPolicy terminationGracePeriodSeconds "
    "activeDeadlineSeconds dnsPolicy dnsConfig nodeSelector serviceAccountName serviceAccount "
    "automountServiceAccountToken nodeName hostNetwork securityContext subdomain affinity schedulerName tolerations "
    "priorityClassName priority preemptionPolicy readinessGates enableServiceLinks overhead topologySpreadConstraints "
    "schedulingGates imagePullSecrets",
    "LocalObjectReference": "name",
    "PodOS": "name",
    "Sysctl": "name value",
    "PodSchedulingGate": "name",
    "PodReadinessGate": "conditionType",
    "HostAlias": "ip hostnames",
    "PodDNSConfig": "searches options",
    "PodDNSConfigOption": "name value",
    "Container": "name image imagePullPolicy command args ports env envFrom resources resizePolicy restartPolicy "
    "livenessProbe readinessProbe startupProbe lifecycle securityContext stdin stdinOnce tty restartPolicyRules",
    "ContainerRestartRule": "action exitCodes",
    "ContainerRestartRuleOnExitCodes": "operator values",
    "ContainerPort": "containerPort name",
    "ContainerResizePolicy": "resourceName restartPolicy",
    "ResourceRequirements": "requests",
    "EnvVar": "name value valueFrom",
    "EnvVarSource": "fieldRef resourceFieldRef configMapKeyRef secretKeyRef fileKeyRef",
    "FileKeySelector": "volumeName path key optional",
    "ObjectFieldSelector": "fieldPath apiVersion",
    "ResourceFieldSelector": "resource containerName divisor",
    "KeySelector": "key name optional",
    "EnvFromSource": "prefix configMapRef secretRef",
    "OptionalReference": "name optional",
    "Probe": "exec httpGet tcpSocket grpc initialDelaySeconds timeoutSeconds periodSeconds successThreshold "
    "failureThreshold terminationGracePeriodSeconds",
    "ExecAction": "command",
    "HTTPGetAction": "port path host scheme httpHeaders",
    "HTTPHeader": "name value",
    "TCPSocketAction": "port host",
    "GRPCAction": "port service",
    "Lifecycle": "postStart preStop",
    "LifecycleHandler": "exec httpGet tcpSocket sleep",
    "SleepAction": "seconds",
    "SecurityContext": "procMount",
    "Profile": "type localhostProfile",
    "Affinity": "nodeAffinity podAffinity podAntiAffinity",
    "NodeAffinity": "requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution",
    "NodeSelector": "nodeSelectorTerms",
    "NodeSelectorTerm": "matchExpressions matchFields",
    "NodeSelectorRequirement": "key operator values",
    "PreferredSchedulingTerm": "weight preference",
    "PodAffinity": "requiredDuringSchedulingIgnoredDuringExecution preferredDuringSchedulingIgnoredDuringExecution",
    "WeightedPodAffinityTerm": "weight podAffinityTerm",
    "PodAffinityTerm": "topologyKey labelSelector namespaces namespaceSelector matchLabelKeys mismatchLabelKeys",
    "LabelSelector": "matchLabels matchExpressions",
    "LabelSelectorRequirement": "key operator values",
    "Toleration": "key operator value effect tolerationSeconds",
    "TopologySpreadConstraint": "maxSkew topologyKey whenUnsatisfiable labelSelector minDomains nodeAffinityPolicy "
    "nodeTaintsPolicy matchLabelKeys",
    "VolumeMount": "name mountPath readOnly subPath subPathExpr",
    "Volume": "name emptyDir hostPath configMap secret downwardAPI projected persistentVolumeClaim ephemeral image",
    "EmptyDirVolumeSource": "sizeLimit mode",
    "ImageVolumeSource": "reference pullPolicy",
    "HostPathVolumeSource": "path type",
    "ConfigMapVolumeSource": "name defaultMode items optional",
    "SecretVolumeSource": "secretName defaultMode items optional",
    "KeyToPath": "key path mode",
    "DownwardAPIVolumeSource": "defaultMode items",
    "DownwardAPIVolumeFile": "path fieldRef resourceFieldRef mode",
    "ProjectedVolumeSource": "defaultMode sources",
    "VolumeProjection": "configMap secret downwardAPI serviceAccountToken",
    "ObjectProjection": "name items optional",
    "DownwardAPIProjection": "items",
    "ServiceAccountTokenProjection": "path audience expirationSeconds",
    "EphemeralVolumeSource": "volumeClaimTemplate",
    "PersistentVolumeClaimVolumeSource": "claimName readOnly",
}
"""By struct, the fields that are done with any value, unless the field that holds the struct is a gap."""

REFUSED: Mapping[str, str] = {
    "Volume": "nfs csi iscsi rbd cephfs glusterfs fc gitRepo flexVolume awsElasticBlockStore azureDisk azureFile "
    "gcePersistentDisk vsphereVolume cinder flocker quobyte photonPersistentDisk portworxVolume scaleIO storageos",
}
"""A pod that mounts such a volume does not start, and the Event FailedMount says why."""

Asks = Callable[[Any, Object], bool]
"""Whether a field's value, in that pod spec, asks for something that is not done."""


def is_set(value: Any, spec: Object) -> bool:
    """Returns whether a value asks for something. The number 0 does, as for the user root; False and empty values do
    not."""
    return bool(value) or type(value) is int


def _other_than(*harmless: object) -> Asks:
    return lambda value, spec: value != "" and value not in harmless


def _capability_names(names: list[str]) -> set[str]:
    return {name.upper().removeprefix("CAP_") for name in names}


def _mounts_a_volume(mounts: list[Object], spec: Object) -> bool:
    """Returns whether there is a mount besides the service account's, which admission adds to every container."""
    return any(mount.get("mountPath") != SERVICE_ACCOUNT for mount in mounts)


def _opens_host_port(value: object, spec: Object) -> bool:
    """Returns whether the port would need forwarding. With hostNetwork the container listens on the node's address
    itself."""
    return bool(value) and not spec.get("hostNetwork")


def _may_write(container: Object, volume: str) -> bool:
    return any(mount["name"] == volume and not mount.get("readOnly") for mount in container.get("volumeMounts") or ())


def _shares_limited_memory(spec: Object) -> bool:
    lasting = [*spec["containers"], *filter(views.is_sidecar, spec.get("initContainers") or ())]
    in_memory = (each["name"] for each in spec["volumes"] if (each.get("emptyDir") or {}).get("medium") == "Memory")
    for name in in_memory:
        users = [each for each in lasting if _may_write(each, name)]
        limits = ((each.get("resources") or {}).get("limits") or () for each in users)
        if len(users) > 1 and any("memory" in each for each in limits):
            return True
    return False


def _root_of_own_network(spec: Object) -> bool:
    """Returns whether the pod has a network of its own, and all containers that ask for more rights run as root."""
    asking = [
        {**(spec.get("securityContext") or {}), **own}
        for key in ("initContainers", "containers", "ephemeralContainers")
        for container in spec.get(key) or ()
        if (own := container.get("securityContext") or {}).get("privileged") or own.get("capabilities", {}).get("add")
    ]
    return not spec.get("hostNetwork") and not any(each.get("runAsUser") or each.get("runAsGroup") for each in asking)


def _asks_beyond_network(names: list[str], spec: Object) -> bool:
    granted = {"NET_ADMIN", "NET_RAW"} if _root_of_own_network(spec) else set()
    return bool(_capability_names(names) - DEFAULT_CAPABILITIES - granted)


BOTH, PROCESS, CONTAINER = ("container", "process"), ("process",), ("container",)


@dataclass(frozen=True, slots=True)
class Gap:
    """Fields, each as Struct.field, that `runtimes` do not apply. `when` narrows that down, for the manual.
    `asks_privately` takes the place of `asks` on the pod network `private`. With `by_entry` it is asked about each
    entry of a list, since some of them are applied."""

    fields: str
    runtimes: tuple[str, ...]
    why: str
    asks: Asks = is_set
    when: str = ""
    asks_privately: Asks | None = None
    by_entry: bool = False


def _security(*names: str) -> str:
    """Fields that both the pod's and a container's securityContext have."""
    return " ".join(f"{struct}.{name}" for name in names for struct in ("PodSecurityContext", "SecurityContext"))


_NO_PRIVILEGES = "a container gets no rights beyond those of the user who runs the cluster"
_ONLY_OWN_NETWORK = (
    f"{_NO_PRIVILEGES}; with `--pod-network private` and without hostNetwork, root gets NET_ADMIN and NET_RAW"
)
_BEYOND_OWN_NETWORK = (
    "beyond the pod's own network: `privileged` or NET_ADMIN does let root change that network, for example with "
    "iptables, but gives no rights on the machine"
)
_NO_HOST_PORT = "the scheduler reserves the node's port, but only `--pod-network private` forwards it, for IPv4"
_ONE_OWNER = "all files belong to one user and one group"
_NO_PROFILES = "no security profile is loaded"
_PLAIN_MOUNTS = "volumes are mounted without options"
_PLAIN_PROBES = "probes use HTTP/1.1, or gRPC without TLS"
_NO_USERS = "processes run as the user who runs the cluster, with that user's rights"
_NO_NAMESPACES = "containers share the machine's users and processes"
_NO_MESSAGE = "no termination message is read"
_BELOW_HOME = "volumes and the working directory are below $HOME, and not at their absolute paths"

GAPS = (
    Gap(
        "ResourceRequirements.limits",
        BOTH,
        "only memory and ephemeral-storage are always enforced; CPU needs a delegated cgroup",
        lambda limits, spec: bool(limits.keys() - {"memory", "ephemeral-storage"}),
        "for other resources than memory and disk",
    ),
    Gap(
        "PodSpec.resources",
        BOTH,
        "its limits apply to each container, and not to their sum",
        lambda resources, spec: bool(resources.get("limits")),
        "for limits",
    ),
    Gap(
        "ContainerPort.hostPort",
        BOTH,
        _NO_HOST_PORT,
        _opens_host_port,
        "on the pod network `loopback` without hostNetwork",
        lambda port, spec: False,
    ),
    Gap(
        "ContainerPort.hostIP",
        BOTH,
        _NO_HOST_PORT,
        _opens_host_port,
        "without hostNetwork, for IPv6 or on the pod network `loopback`",
        lambda ip, spec: ":" in ip and _opens_host_port(ip, spec),
    ),
    Gap("ContainerPort.protocol", BOTH, "only TCP and UDP are carried", _other_than("TCP", "UDP"), "for SCTP"),
    Gap("SecurityContext.privileged", BOTH, _ONLY_OWN_NETWORK, when="beyond the pod's own network"),
    Gap("SecurityContext.allowPrivilegeEscalation", CONTAINER, _NO_PRIVILEGES, when="if true"),
    Gap(
        "Capabilities.add",
        CONTAINER,
        _ONLY_OWN_NETWORK,
        lambda names, spec: bool(_capability_names(names) - DEFAULT_CAPABILITIES),
        "beyond containerd's default set and NET_ADMIN, and on the pod network `loopback` for that and NET_RAW",
        _asks_beyond_network,
    ),
    Gap(
        "Capabilities.drop",
        CONTAINER,
        "every container may listen on ports below 1024",
        lambda names, spec: "NET_BIND_SERVICE" in _capability_names(names),
        "for NET_BIND_SERVICE",
    ),
    Gap("PodSecurityContext.supplementalGroups", BOTH, _ONE_OWNER),
    Gap("PodSecurityContext.supplementalGroupsPolicy", BOTH, _ONE_OWNER, _other_than("Strict"), "for Merge"),
    Gap(
        "ConfigMapVolumeSource.defaultUser SecretVolumeSource.defaultUser DownwardAPIVolumeSource.defaultUser "
        "ProjectedVolumeSource.defaultUser KeyToPath.user DownwardAPIVolumeFile.user "
        "ServiceAccountTokenProjection.user",
        BOTH,
        _ONE_OWNER,
    ),
    Gap(
        _security("seccompProfile", "appArmorProfile"),
        BOTH,
        _NO_PROFILES,
        lambda profile, spec: profile.get("type") != "Unconfined",
        "unless it is Unconfined",
    ),
    Gap(_security("seLinuxOptions") + " PodSecurityContext.seLinuxChangePolicy", BOTH, _NO_PROFILES),
    Gap(
        "PodSecurityContext.sysctls",
        CONTAINER,
        "the network's parameters are the machine's, except with `--pod-network private`",
        lambda sysctl, spec: is_of_network(sysctl["name"]),
        "for the network's on the pod network `loopback`",
        lambda sysctl, spec: False,
        by_entry=True,
    ),
    Gap("PodSpec.hostPID PodSpec.hostIPC", CONTAINER, "a pod always has its own processes and IPC"),
    Gap("VolumeMount.mountPropagation", BOTH, _PLAIN_MOUNTS, _other_than("None"), "unless it is None"),
    Gap("VolumeMount.recursiveReadOnly", BOTH, _PLAIN_MOUNTS, _other_than("Disabled", "IfPossible"), "for Enabled"),
    Gap("VolumeMount.bindMountOptions", BOTH, _PLAIN_MOUNTS),
    Gap(
        "EmptyDirVolumeSource.medium",
        CONTAINER,
        "there are no huge pages, and the files of a volume in memory count towards no limit if containers share it",
        lambda medium, spec: medium not in ("", "Memory") or (medium == "Memory" and _shares_limited_memory(spec)),
        "for huge pages, and for a volume that a container with a memory limit shares with another",
    ),
    Gap("VolumeProjection.podCertificate VolumeProjection.clusterTrustBundle", BOTH, "no certificate file appears"),
    Gap(
        "Container.volumeDevices PodSpec.resourceClaims ResourceRequirements.claims",
        BOTH,
        "containers get no devices",
    ),
    Gap("HTTPGetAction.protocol", BOTH, _PLAIN_PROBES, _other_than("HTTP1"), "unless it is HTTP1"),
    Gap("GRPCAction.mode", BOTH, _PLAIN_PROBES, _other_than("Plaintext"), "unless it is Plaintext"),
    Gap("PodSpec.runtimeClassName", BOTH, "all pods have the runtime that `capstan up --runtime` chose"),
    Gap("PodSpec.os", BOTH, "all nodes run Linux", lambda os, spec: os.get("name") != "linux", "for windows"),
    Gap(_security("windowsOptions"), BOTH, "all nodes run Linux"),
    Gap("PodSpec.schedulingGroup PodSpec.evictionResponders", BOTH, "no component acts on it"),
    Gap("Container.volumeMounts", PROCESS, _BELOW_HOME, _mounts_a_volume, "for absolute paths"),
    Gap("Container.workingDir", PROCESS, _BELOW_HOME, when="for absolute paths"),
    Gap(
        _security("runAsUser", "runAsGroup", "runAsNonRoot") + " PodSecurityContext.fsGroup "
        "PodSecurityContext.fsGroupChangePolicy SecurityContext.capabilities SecurityContext.readOnlyRootFilesystem",
        PROCESS,
        _NO_USERS,
    ),
    Gap("SecurityContext.allowPrivilegeEscalation", PROCESS, _NO_USERS, _other_than(True), "if false"),
    Gap("PodSpec.hostUsers", PROCESS, _NO_NAMESPACES, _other_than(True), "if false"),
    Gap("PodSpec.shareProcessNamespace Container.targetContainerName", PROCESS, _NO_NAMESPACES),
    Gap(
        "PodSpec.hostname PodSpec.hostnameOverride PodSpec.setHostnameAsFQDN",
        PROCESS,
        "the variable HOSTNAME is set, but the host name stays the machine's",
        when="except on the variable HOSTNAME and on DNS",
    ),
    Gap("PodSecurityContext.sysctls", PROCESS, "the kernel's parameters are the machine's"),
    Gap(
        "EmptyDirVolumeSource.medium",
        PROCESS,
        "an emptyDir is an ordinary folder on disk, which a reboot empties if the medium is Memory",
    ),
    Gap("PodSpec.hostAliases", PROCESS, "/etc/hosts is the machine's"),
    Gap(
        "PodDNSConfig.nameservers",
        PROCESS,
        "a pod has one name server",
        lambda servers, spec: len(servers) > (spec.get("dnsPolicy") == "None"),
        "except for the first one with dnsPolicy None",
    ),
    Gap("Container.terminationMessagePath", PROCESS, _NO_MESSAGE, _other_than("/dev/termination-log")),
    Gap("Container.terminationMessagePolicy", PROCESS, _NO_MESSAGE, _other_than("File")),
    Gap("Lifecycle.stopSignal", PROCESS, "containers are stopped with SIGTERM", _other_than("SIGTERM")),
)

_GAP_OF = {(runtime, field): gap for gap in GAPS for runtime in gap.runtimes for field in gap.fields.split()}


def not_applied(pod: Object, runtime: str, *, private: bool = False) -> dict[str, str]:
    """Returns the path of each field that the pod sets and the runtime does not apply, with the reason.
    `private` says whether that is the pod network.

    Simulated containers run nothing, so there is nothing to say about single fields."""
    if runtime not in BOTH:
        return {}
    spec = pod.get("spec") or {}
    return dict(_walk(REGISTRY.struct("PodSpec"), spec, "spec", spec, runtime, private))


def _walk(
    type: Type | None, value: Any, path: str, spec: Object, runtime: str, private: bool
) -> Iterator[tuple[str, str]]:
    if isinstance(type, ListOf):
        for index, item in enumerate(value):
            yield from _walk(type.item, item, f"{path}[{index}]", spec, runtime, private)
    elif isinstance(type, Struct):
        for name, inner in value.items():
            field, gap = type.field(name), _GAP_OF.get((runtime, f"{type.name}.{name}"))
            if field is None or inner is None:
                continue
            if gap is not None and (found := _in_gap(gap, inner, f"{path}.{name}", spec, private)):
                yield from found
            else:
                yield from _walk(field.type, inner, f"{path}.{name}", spec, runtime, private)


def _in_gap(gap: Gap, value: Any, path: str, spec: Object, private: bool) -> list[tuple[str, str]]:
    """Returns the paths of what is not applied of one field, each with the reason."""
    asks = (private and gap.asks_privately) or gap.asks
    is_granted = private and gap.why == _ONLY_OWN_NETWORK and _root_of_own_network(spec)
    parts = {f"{path}[{at}]": each for at, each in enumerate(value)} if gap.by_entry else {path: value}
    return [(at, _BEYOND_OWN_NETWORK if is_granted else gap.why) for at, part in parts.items() if asks(part, spec)]


def event_message(fields: Mapping[str, str], runtime: str) -> str:
    """Returns the text of the Warning Event for a result of `not_applied`. Fields with one reason stand together."""
    by_reason: dict[str, list[str]] = {}
    for path, why in fields.items():
        by_reason.setdefault(why, []).append(path)
    parts = (f"{', '.join(paths)} ({why})" for why, paths in by_reason.items())
    return f'The runtime "{runtime}" does not apply {"; ".join(parts)}'
