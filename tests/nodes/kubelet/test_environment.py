"""Environment and volumes: order, references, expansion, and missing objects."""

import base64
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api.variables import expand
from nodes.kubelet.environment import (
    EnvironmentSources,
    MissingReference,
    environment,
    field_value,
    references,
    service_links,
)
from nodes.kubelet.storage.volumes import mounts_of, volume_of
from tests.nodes.kubelet.fakes import pod

PAINT = {"metadata": {"name": "paint"}, "data": {"colour": "red", "size": "9"}}
KEYS = {"metadata": {"name": "keys"}, "data": {"token": base64.b64encode(b"s3cret").decode()}}
AROUND = EnvironmentSources(
    sources={("ConfigMap", "paint"): PAINT, ("Secret", "keys"): KEYS},
    node="worker-0",
    host_ip="127.77.1.1",
    ip="127.77.16.4",
    allocatable={"cpu": 4000, "memory": 2**30},
)


def env_of(container: dict[str, Any], around: EnvironmentSources = AROUND) -> dict[str, str]:
    return environment(pod(), {"name": "main", **container}, around)


def ref(**source: Any) -> dict[str, Any]:
    return {"env": [{"name": "X", "valueFrom": source}]}


@pytest.mark.parametrize(
    ("container", "value"),
    [
        (ref(configMapKeyRef={"name": "paint", "key": "colour"}), "red"),
        (ref(secretKeyRef={"name": "keys", "key": "token"}), "s3cret"),
        (ref(fieldRef={"fieldPath": "metadata.name"}), "web"),
        (ref(fieldRef={"fieldPath": "status.podIP"}), "127.77.16.4"),
        (ref(fieldRef={"fieldPath": "metadata.labels['app']"}), ""),
        ({**ref(resourceFieldRef={"resource": "limits.cpu"}), "resources": {"limits": {"cpu": "1500m"}}}, "2"),
        (ref(resourceFieldRef={"resource": "limits.memory", "divisor": "1Mi"}), "1024"),
        (ref(resourceFieldRef={"resource": "requests.cpu"}), "0"),
    ],
)
def test_value_from(container: dict[str, Any], value: str) -> None:
    assert env_of(container) == {"X": value}


@pytest.mark.parametrize(
    ("source", "message"),
    [
        ({"configMapKeyRef": {"name": "no", "key": "k"}}, 'configmap "no" not found'),
        ({"secretKeyRef": {"name": "keys", "key": "k"}}, "couldn't find key k in Secret default/keys"),
        ({"fieldRef": {"fieldPath": "spec.magic"}}, "fieldRef 'spec.magic' is not supported"),
    ],
)
def test_a_missing_reference_is_named(source: dict[str, Any], message: str) -> None:
    with pytest.raises(MissingReference, match=message):
        env_of(ref(**source))


def test_optional_references_may_be_missing() -> None:
    assert env_of(ref(configMapKeyRef={"name": "no", "key": "k", "optional": True})) == {}
    assert env_of({"envFrom": [{"secretRef": {"name": "no", "optional": True}}]}) == {}


def test_env_goes_before_env_from_before_service_links() -> None:
    service = {"metadata": {"name": "my-db"}, "spec": {"clusterIP": "127.77.240.9", "ports": [{"port": 5432}]}}
    around = EnvironmentSources(AROUND.sources, [service])
    container = {
        "envFrom": [{"configMapRef": {"name": "paint"}}, {"configMapRef": {"name": "paint"}, "prefix": "P_"}],
        "env": [{"name": "size", "value": "1"}, {"name": "MY_DB_SERVICE_PORT", "value": "$(P_size)$(size)"}],
    }
    found = env_of(container, around)
    assert (found["colour"], found["P_colour"], found["size"]) == ("red", "red", "1")
    assert found["MY_DB_SERVICE_HOST"] == "127.77.240.9"
    assert found["MY_DB_SERVICE_PORT"] == "91"
    assert found["MY_DB_PORT_5432_TCP_ADDR"] == "127.77.240.9"


def test_headless_services_give_no_links() -> None:
    assert service_links([{"metadata": {"name": "x"}, "spec": {"clusterIP": "None", "ports": [{"port": 1}]}}]) == {}


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ("$(A)-$(B)", "1-$(B)"),
        ("$$(A)", "$(A)"),
        ("$$$(A)", "$1"),
        ("$A ${A}", "$A ${A}"),
        ("$(A", "$(A"),
        ("$(B $(A))", "$(B $(A))"),
    ],
)
def test_expansion(text: str, result: str) -> None:
    assert expand(text, {"A": "1"}) == result


@given(st.text(alphabet="ab(){}", max_size=30))
def test_text_without_a_dollar_stays(text: str) -> None:
    assert expand(text, {"a": "1", "b": "2"}) == text


def test_references_are_found_once() -> None:
    container = {"envFrom": [{"configMapRef": {"name": "a"}}], **ref(configMapKeyRef={"name": "a", "key": "k"})}
    assert references(pod(), container) == [("ConfigMap", "a")]
    volumes = [{"name": "v", "secret": {"secretName": "s"}}, {"name": "p", "projected": {"sources": [
        {"configMap": {"name": "c"}}]}}]  # fmt: skip
    assert references(pod(volumes=volumes)) == [("Secret", "s"), ("ConfigMap", "c")]


def mounted(volume: dict[str, Any]) -> Any:
    declared = {"name": "v", **volume}
    return volume_of(pod(volumes=[declared]), declared, AROUND)


def test_volumes() -> None:
    assert mounted({"emptyDir": {}}).files is None
    assert mounted({"configMap": {"name": "paint"}}).files == {"colour": b"red", "size": b"9"}
    items = [{"key": "token", "path": "sub/t"}]
    assert mounted({"secret": {"secretName": "keys", "items": items, "defaultMode": 0o400}}).files == {
        "sub/t": b"s3cret"
    }
    downward = {"items": [{"path": "name", "fieldRef": {"fieldPath": "metadata.name"}}]}
    assert mounted({"downwardAPI": downward}).files == {"name": b"web"}
    sources = [{"configMap": {"name": "paint"}}, {"downwardAPI": downward}]
    assert set(mounted({"projected": {"sources": sources}}).files) == {"colour", "size", "name"}
    assert mounted({"persistentVolumeClaim": {"claimName": "data"}}).claim == "default_data"
    with pytest.raises(MissingReference, match="nfs is not supported"):
        mounted({"nfs": {"path": "/"}})
    with pytest.raises(MissingReference, match="non-existent config key"):
        mounted({"configMap": {"name": "paint", "items": [{"key": "no", "path": "p"}]}})


def test_mounts() -> None:
    (mount,) = mounts_of({"volumeMounts": [{"name": "v", "mountPath": "/a", "subPath": "s", "readOnly": True}]})
    assert (mount.volume, mount.path, mount.sub_path, mount.read_only) == ("v", "/a", "s", True)


def test_without_service_links_the_apiserver_is_still_named() -> None:
    spec = {"clusterIP": "127.77.240.1", "ports": [{"port": 443}]}
    services = [{"metadata": {"name": name, "namespace": "default"}, "spec": spec} for name in ("kubernetes", "web")]
    found = environment({"spec": {"enableServiceLinks": False}}, {}, EnvironmentSources(services=services))
    assert [name for name in found if name.endswith("_HOST")] == ["KUBERNETES_SERVICE_HOST"]


def test_annotations_are_quoted() -> None:
    annotated = {"metadata": {"name": "p", "annotations": {"a": 'x "y"\nz'}}}
    assert field_value(annotated, "metadata.annotations", AROUND) == r'a="x \"y\"\nz"'


@pytest.mark.parametrize(
    ("size", "limits", "expected"),
    [("1Mi", ["2Mi"], 1), ("9Mi", ["2Mi", "3Mi"], 5), ("0", ["2Mi", ""], 1024), ("9Gi", [""], 1024)],
)
def test_a_volume_in_memory_has_the_least_of_its_own_its_pods_and_its_nodes_limit(size, limits, expected):
    containers = [{"resources": {"limits": {"memory": each} if each else {}}} for each in limits]
    spec = {"containers": containers, "volumes": [{"name": "v", "emptyDir": {"medium": "Memory", "sizeLimit": size}}]}
    around = EnvironmentSources(allocatable={"memory": 1 << 30})
    volume = volume_of({"metadata": {"name": "p"}, "spec": spec}, spec["volumes"][0], around)
    assert volume.capacity == expected << 20
