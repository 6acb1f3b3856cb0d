"""Every field of a pod is applied or named in an Event, and the manual and `explain` say the same."""

import re
from pathlib import Path

import pytest

import cluster.api.certificates.kinds  # noqa: F401  # it declares a format that a pod uses
from cluster.api.schemas.schema import REGISTRY, ListOf, Struct
from nodes.kubelet.environment import MissingReference
from nodes.kubelet.pod_fields import BOTH, DONE, GAPS, REFUSED, SERVICE_ACCOUNT, event_message, is_set, not_applied
from nodes.kubelet.storage.volumes import volume_of
from tests.nodes.kubelet.fakes import pod

MANUAL = Path(__file__).resolve().parents[3] / "docs/reference/pod-fields.md"

IN_MEMORY = [{"name": "v", "emptyDir": {"medium": "Memory"}}]


def names(table):
    return {f"{struct}.{name}" for struct, text in table.items() for name in text.split()}


def gaps_of(field):
    return [gap for gap in GAPS if field in gap.fields.split()]


def fields_of(struct):
    """By Struct.field. What lies inside a field that no runtime applies, or in a claim's template, is left out."""
    found = {}
    for name, field in struct.fields.items():
        full = f"{struct.name}.{name}"
        found[full] = field
        inner = field.type.item if isinstance(field.type, ListOf) else field.type
        never = full in names(REFUSED) or any(g.runtimes == BOTH and g.asks is is_set for g in gaps_of(full))
        if isinstance(inner, Struct) and not never and name != "volumeClaimTemplate":
            found |= fields_of(inner)
    return found


FIELDS = fields_of(REGISTRY.struct("PodSpec"))


def test_every_field_of_the_schema_has_one_entry():
    with_gap = {field for gap in GAPS for field in gap.fields.split()}
    assert sorted([*names(DONE), *names(REFUSED), *with_gap]) == sorted(FIELDS)
    for field in with_gap:
        runtimes = [runtime for gap in gaps_of(field) for runtime in gap.runtimes]
        assert len(runtimes) == len(set(runtimes)), field


@pytest.mark.parametrize("kind", REFUSED["Volume"].split())
def test_refused_volumes_are_refused(kind):
    with pytest.raises(MissingReference, match=f"{kind} is not supported"):
        volume_of(pod(), {"name": "v", kind: {}}, None)


def remark(gap):
    where = "in this cluster" if gap.runtimes == BOTH else f"with the runtime `{gap.runtimes[0]}`"
    return f"Has no effect {where} {gap.when}".strip() + "."


def test_explain_says_the_same():
    for name, field in FIELDS.items():
        assert re.findall(r"Has no effect[^.]*\.", field.doc) == [remark(gap) for gap in gaps_of(name)], name
        assert ("Not supported" in field.doc) == (name in names(REFUSED)), name


def test_the_manual_has_the_table(rewrite):
    rows = ["| field | not applied by | why |", "| --- | --- | --- |"]
    for gap in GAPS:
        if "container" not in gap.runtimes:
            continue  # the page on containers says what the runtime `process` lacks
        shown = ", ".join(f"`{name}`" for name in dict.fromkeys(map(short, gap.fields.split())))
        by = "both runtimes" if gap.runtimes == BOTH else f"`{gap.runtimes[0]}`"
        rows.append(f"| {f'{shown} {gap.when}'.strip()} | {by} | {gap.why} |")
    text = re.sub(
        r"(?s)(?<=<!-- fields -->\n).*(?=<!-- end of fields)", "\n" + "\n".join(rows) + "\n\n", MANUAL.read_text()
    )
    if rewrite:
        MANUAL.write_text(text)
    assert rows[-1] in text
    assert MANUAL.read_text() == text, "pytest --rewrite tests/nodes/kubelet/test_pod_fields.py"


def short(field):
    struct, _, name = field.partition(".")
    holder = {
        "ResourceRequirements": "resources",
        "ContainerPort": "ports",
        "Capabilities": "capabilities",
        "EmptyDirVolumeSource": "emptyDir",
        "ProjectedVolumeSource": "projected",
        "HTTPGetAction": "httpGet",
        "GRPCAction": "grpc",
        "PodDNSConfig": "dnsConfig",
        "KeyToPath": "items",
        "DownwardAPIVolumeFile": "items",
    }.get(struct, "spec" if field == "PodSpec.resources" else "")
    return f"{holder}.{name}" if holder else name


@pytest.mark.parametrize("runtime", BOTH)
def test_defaults_and_what_admission_adds_are_no_reason_to_warn(runtime):
    container = {
        "name": "c",
        "image": "nginx",
        "ports": [{"containerPort": 80}],
        "resources": {"limits": {"memory": "1Gi"}, "requests": {"cpu": "1"}},
        "readinessProbe": {"httpGet": {"port": 80}},
        "volumeMounts": [{"name": "token", "mountPath": SERVICE_ACCOUNT, "readOnly": True}],
        "securityContext": {"privileged": False},
    }
    token = {"name": "token", "projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}
    filled = REGISTRY.struct("Pod").fill(pod(container, volumes=[token], hostPID=False, os={"name": "linux"}))
    assert filled["spec"]["containers"][0]["terminationMessagePolicy"] == "File"
    assert not_applied(filled, runtime) == {}


@pytest.mark.parametrize(
    ("container", "spec", "path", "runtimes"),
    [
        ({"resources": {"limits": {"cpu": "1"}}}, {}, "containers[0].resources.limits", "container process"),
        ({}, {"resources": {"limits": {"cpu": "1"}}}, "resources", "container process"),
        ({"ports": [{"containerPort": 1, "hostPort": 1}]}, {}, "containers[0].ports[0].hostPort", "container process"),
        ({"ports": [{"containerPort": 1, "hostPort": 1}]}, {"hostNetwork": True}, "", ""),
        ({}, {"securityContext": {"runAsUser": 0}}, "securityContext.runAsUser", "process"),
        ({}, {"securityContext": {"runAsNonRoot": False}}, "", ""),
        ({}, {"hostUsers": False}, "hostUsers", "process"),
        ({}, {"hostPID": True}, "hostPID", "container"),
        ({"volumeMounts": [{"name": "v", "mountPath": "/v"}]}, {}, "containers[0].volumeMounts", "process"),
        ({}, {"volumes": IN_MEMORY}, "volumes[0].emptyDir.medium", "process"),
        ({}, {"volumes": [{"emptyDir": {"medium": "HugePages"}}]}, "volumes[0].emptyDir.medium", "container process"),
        ({}, {"securityContext": {"sysctls": [{"name": "kernel.sem"}]}}, "securityContext.sysctls", "process"),
        ({}, {"dnsPolicy": "None", "dnsConfig": {"nameservers": ["127.0.0.9"]}}, "", ""),
        ({}, {"dnsConfig": {"nameservers": ["127.0.0.9"]}}, "dnsConfig.nameservers", "process"),
    ],
)
def test_what_is_named(container, spec, path, runtimes):
    for runtime in ("container", "process", "simulated"):
        expected = [f"spec.{path}"] if runtime in runtimes else []
        assert list(not_applied(pod({"name": "c", **container}, **spec), runtime)) == expected


@pytest.mark.parametrize(("limits", "is_named"), [({"memory": "64Mi"}, True), ({}, False)])
def test_a_shared_volume_in_memory_is_named_if_a_limit_misses_its_files(limits, is_named):
    mounting = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}
    shared = pod({"name": "c", "resources": {"limits": limits}, **mounting}, volumes=IN_MEMORY)
    shared["spec"]["containers"].append({"name": "other", **mounting})
    assert ("spec.volumes[0].emptyDir.medium" in not_applied(shared, "container")) is is_named


NET_ADMIN = {"capabilities": {"add": ["NET_ADMIN", "CAP_NET_RAW"]}}
ADD = "containers[0].securityContext.capabilities.add"


@pytest.mark.parametrize(
    ("container", "spec", "path"),
    [
        ({"ports": [{"containerPort": 1, "hostPort": 1, "hostIP": "0.0.0.0"}]}, {}, ""),
        ({"ports": [{"containerPort": 1, "hostPort": 1, "hostIP": "127.0.0.1"}]}, {}, ""),
        ({"ports": [{"containerPort": 1, "hostPort": 1, "hostIP": "::1"}]}, {}, "containers[0].ports[0].hostIP"),
        ({"securityContext": NET_ADMIN}, {}, ""),
        ({"securityContext": {**NET_ADMIN, "runAsUser": 0}}, {"securityContext": {"runAsUser": 5}}, ""),
        ({"securityContext": NET_ADMIN}, {"securityContext": {"runAsGroup": 5}}, ADD),
        ({"securityContext": NET_ADMIN}, {"hostNetwork": True}, ADD),
        ({"securityContext": {"capabilities": {"add": ["SYS_ADMIN"]}}}, {}, ADD),
        ({}, {"securityContext": {"sysctls": [{"name": "net.core.somaxconn", "value": "9"}]}}, ""),
        ({}, {"securityContext": {"sysctls": [{"name": "net.a"}, {"name": "kernel.sem"}]}}, ""),
    ],
)
def test_a_private_network_applies_more(container, spec, path):
    asking = pod({"name": "c", **container}, **spec)
    assert list(not_applied(asking, "container", private=True)) == ([f"spec.{path}"] if path else [])
    assert not_applied(asking, "container")


def test_the_event_says_when_a_privileged_container_can_change_its_network():
    def is_told(private=True, **spec):
        privileged = pod({"name": "c", "securityContext": {"privileged": True}}, **spec)
        [why] = not_applied(privileged, "container", private=private).values()
        return "does let root change that network" in why

    assert is_told()
    assert not any((is_told(private=False), is_told(hostNetwork=True), is_told(securityContext={"runAsUser": 5})))


def test_the_message_groups_fields_by_their_reason():
    usual = {"capabilities": {"add": ["CAP_CHOWN"], "drop": ["ALL"]}, "allowPrivilegeEscalation": False}
    strong = {"capabilities": {"add": ["NET_ADMIN"]}, "privileged": True}
    both = pod({"name": "a", "securityContext": usual}, {"name": "b", "securityContext": strong}, hostIPC=True)
    assert event_message(not_applied(both, "container"), "container") == (
        'The runtime "container" does not apply spec.containers[1].securityContext.capabilities.add, '
        "spec.containers[1].securityContext.privileged (a container gets no rights beyond those of the user who runs "
        "the cluster; with `--pod-network private` and without hostNetwork, root gets NET_ADMIN and NET_RAW); "
        "spec.hostIPC (a pod always has its own processes and IPC)"
    )
