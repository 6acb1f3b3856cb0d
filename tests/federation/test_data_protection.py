"""A member's data outlasts a deletion that Karmada's label forbids, and a workload that is scaled to zero."""

import asyncio

import pytest

from cluster.api import meta
from cluster.api._federation import definitions, names
from cluster.api.kinds import KINDS
from cluster.apiserver.admission import _deletion_protection
from cluster.apiserver.admission.review import CREATE, Review, Sources
from cluster.errors import StatusError
from cluster.world.interface import eventually
from tests.federation.harness import simulate
from tests.federation.test_placement import policy, ready

LABEL = "resourcetemplate.karmada.io/deletion-protected"


def named(kind, name, namespace="", protection=""):
    metadata = {"name": name, "labels": {LABEL: protection} if protection else {}}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata | ({"namespace": namespace} if namespace else {})}


def label(value):
    return {"metadata": {"labels": {LABEL: value}}}


async def refusal(request):
    with pytest.raises(StatusError) as caught:
        await request
    assert caught.value.reason == "Forbidden"
    return caught.value.message


async def gone(federation, *where):
    async def is_gone():
        return await federation.get(*where) is None

    await eventually(is_gone, within=60)


def test_a_protected_namespace_and_the_namespace_of_a_protected_object_stay_in_the_members():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await hub.create(named("Namespace", "vault", protection="Always"))
        await eventually(lambda: federation.get("east", "Namespace", "vault", ""), within=30)
        await federation["east"].create(named("Secret", "own", "vault"))
        assert f"remove its label {LABEL}" in await refusal(hub.delete("Namespace", "vault"))

        await hub.create(named("ConfigMap", "ledger", "vault", "Always"))
        await hub.patch("Namespace", "vault", label(None))
        assert "ConfigMap ledger in it is protected" in await refusal(hub.delete("Namespace", "vault"))
        await refusal(hub.delete("ConfigMap", "ledger", "vault"))
        await asyncio.sleep(5)
        assert not meta.deleting(await federation["east"].get("Secret", "own", "vault"))

        await hub.patch("ConfigMap", "ledger", label("Never"), namespace="vault")
        await hub.delete("Namespace", "vault")
        await gone(federation, "east", "Namespace", "vault", "")

    simulate(main)


@pytest.mark.parametrize(("value", "warnings"), [("true", 1), ("Always", 0)])
def test_a_value_that_protects_nothing_gets_a_warning(value, warnings):
    defined = {meta.name_of(each): each for each in definitions.of_hub()}
    review = Review(KINDS["Namespace"], CREATE, named("Namespace", "vault", protection=value))
    _deletion_protection.validate(review, Sources(0, lambda kind, key: defined.get(key), None, None), ())
    assert len(review.warnings) == warnings


def test_the_label_protects_custom_kinds_in_the_hub_and_nothing_in_a_member():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await hub.patch(names.CLUSTER, "east", label("Always"))
        await refusal(hub.delete(names.CLUSTER, "east"))

        await hub.create(named("ConfigMap", "ledger", "default", "Always"))
        await hub.create(policy(selector={"apiVersion": "v1", "kind": "ConfigMap", "name": "ledger"}, placement={}))
        await eventually(lambda: federation.get("east", "ConfigMap", "ledger"), within=30)
        only_west = {"spec": {"placement": {"clusterAffinity": {"clusterNames": ["west"]}}}}
        await hub.patch(names.PROPAGATION_POLICY, "web", only_west, namespace="default")
        await gone(federation, "east", "ConfigMap", "ledger")

    simulate(main)
