"""The bodies of messages are decoded, and no secret is left in them."""

import asyncio
import base64
import json
import re
from collections import defaultdict
from dataclasses import fields
from typing import get_type_hints

import pytest

from capstan.history.secrets.values import Secrets
from capstan.messages.body_text import NOT_SEARCHED, body_text
from capstan.messages.decoding import FIELDS, decoded
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.bus.wire import pack, unpack
from cluster.journal.raft_summary import SUMMARY_FIELDS, raft_summary
from cluster.topology import members
from store.client.admin import AdminClient
from store.client.client import StoreClient
from store.codec import message_body
from store.raft.messages import MESSAGES, Configuration, Entry
from tests.scenarios.clusters import run_steady

CANARY = "canary-7f3a91"
ENCODED = base64.b64encode(CANARY.encode()).decode()
APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def secret(name):
    written = {"apiVersion": "v1", "kind": "Secret", "data": {"name": ENCODED}, "stringData": {"type": CANARY}}
    return {
        **written,
        "metadata": {"name": name, "namespace": "default", "annotations": {APPLIED: json.dumps(written)}},
    }


def pod_with_passwords():
    container = {
        "name": "app",
        "image": "nginx",
        "args": ["--password", CANARY, f"--token={CANARY}"],
        "env": [{"name": "DB_PASSWORD", "value": CANARY}, {"name": "DB", "value": f"postgres://app:{CANARY}@db/"}],
        "envFrom": [{"secretRef": {"name": "s0"}}],
    }
    metadata = {"name": "app", "namespace": "default", "labels": {"app": "nginx"}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]}}


async def use_secrets(c):
    async with c.client.watch("Secret") as events:
        await asyncio.gather(*(c.client.create(secret(f"s{n}")) for n in range(12)))
        await anext(events)
    await c.client.create(pod_with_passwords())
    await c.client.patch("Secret", "s1", {"stringData": {"b": CANARY}, "data": {"c": ENCODED}}, namespace="default")
    steps = [{"op": "add", "path": "/data/d", "value": ENCODED}]
    await c.client.patch("Secret", "s1", steps, namespace="default", type="json")
    await c.client.update(await c.client.get("Secret", "s2", "default"))
    with pytest.raises(StatusError):
        await c.client.create({**secret("bad"), "data": {"a": f"{CANARY}!"}})
    await c.client.list("Secret")
    await c.client.table("Secret")
    await c.client.list_all()
    await c.client.delete("Secret", "s3", "default")
    await c.world.restart("apiserver-2")
    await asyncio.sleep(1)


def kinds_that_carried_canaries(scenario, **shape):
    """Also asserts that no text has a canary, and that all bodies could be decoded."""
    sent = []

    async def tapped(c):
        c.world.network.tap = lambda record, packed: sent.append((record[5], packed))
        await scenario(c)

    run_steady(tapped, workers=1, **shape)
    carriers = defaultdict(str)
    for kind, packed in sent:
        text = body_text(kind, packed, Secrets())
        assert CANARY not in text, kind
        assert ENCODED not in text, kind
        assert not text.startswith("<"), kind
        if CANARY.encode() in packed or ENCODED.encode() in packed:
            carriers[kind] += text
    return carriers


@pytest.mark.slow
def test_no_message_of_a_cluster_shows_a_canary():
    async def scenario(c):
        behind = "store-1" if await c.store_leader() == "store-2" else "store-2"
        await c.world.crash(behind)
        await use_secrets(c)
        # The apiservers encrypt Secrets. These copies are stored as they would be without that.
        store = StoreClient(Rpc(await c.world.join("batcher", "client")), members(c.spec))
        await store.put(b"first", b"")  # once it knows the leader, the writes of a turn are one message
        await asyncio.gather(*(store.put(key, pack(secret("copy"))) for key in (b"a", b"b")))
        await c.world.restart(behind)
        await asyncio.sleep(3)

    options = {"snapshot_entries": 5, "retain_entries": 1, "snapshot_chunk_bytes": 4096}
    carriers = kinds_that_carried_canaries(scenario, store_options=options)
    assert set(carriers) >= {
        *("raft.append", "raft.snapshot", "store.watch.item", "store.range.reply", "object.list.reply"),
        *("secret.create", "secret.patch", "secret.list.reply", "secret.watch.item", "pod.watch.item"),
    }
    assert any(kind.endswith(".many") for kind in carriers)
    assert '"key": "/registry/pods/default/app"' in carriers["raft.append"]
    assert '"data": {"name": "***"}, "stringData": {"type": "***"}' in carriers["raft.append"]
    assert "postgres://" not in carriers["pod.watch.item"]
    assert '"value": "***"' in carriers["pod.watch.item"]


@pytest.mark.slow
def test_no_message_of_the_eventual_store_shows_a_canary():
    assert "eventual.push" in kinds_that_carried_canaries(use_secrets, engine="eventual")


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        ("serviceaccount.token.reply", {"ok": {"status": {"token": CANARY}}}),
        ("tokenreview.create", {"spec": {"token": CANARY}}),
        ("configmap.create", {"data": {"a": f"-----BEGIN EC PRIVATE KEY-----\n{CANARY}"}}),
        ("configmap.create", {"data": {"a": f"eyJhbGciOiJub25lIn0.{CANARY}.x"}}),
        ("configmap.create", {"data": {"a": f"kind: Secret\ndata: {{a: {CANARY}}}"}}),
        ("configmap.create", {"data": {"a": "x" * 5000 + CANARY}, "binaryData": {"b": CANARY}}),
        ("deployment.patch", {"patch": [{"op": "add", "path": "/spec/containers/0/env/0/value", "value": CANARY}]}),
        ("work.create", {"spec": {"manifests": [secret("s")]}}),
        ("secret.patch", {"patch": f"data: {{a: {CANARY}}}"}),
        ("secret.create.reply", {"error": {"message": f"invalid: {CANARY}"}}),
        ("store.put", [1, 1, b"k", CANARY.encode(), 0, 0]),
        ("store.put", [1, 1, b"k", pack(secret("s"))[:-1], 0, 0]),
        ("raft.append", [1, 0, 0, 0, 0, [[1, 0, CANARY.encode()]]]),
        ("raft.vote", CANARY),
        ("kubelet.exec", {"command": ["login", CANARY]}),
        ("kubelet.logs.item", [1, pack({"a": CANARY})]),
        ("other", {CANARY.encode(): 1}),
    ],
)
def test_a_secret_is_masked_or_only_its_size_is_shown(kind, body):
    text = body_text(kind, pack(body), Secrets())
    assert CANARY not in text
    assert "***" in text or " bytes>" in text


@pytest.mark.parametrize("said", [CANARY, ENCODED, base64.b64encode(f"shop:{CANARY}".encode()).decode()])
def test_a_quoted_value_is_masked_and_is_left_out_while_the_secrets_are_unknown(said):
    event = pack({"kind": "Event", "reason": "Unhealthy", "message": f"AUTH {said} refused"})
    for kind, packed in (("event.create", event), ("store.put", pack([1, 1, b"/registry/events/e", event, 0, 0]))):
        assert re.search(r'"AUTH \w{0,7}\*\*\*\S{0,3} refused"', body_text(kind, packed, Secrets(secret("s"))))
        assert f'"reason": "Unhealthy", "message": "{NOT_SEARCHED}"' in body_text(kind, packed, None)
    assert "no leader" in body_text("pod.get.reply", pack({"error": {"message": "no leader"}}), None)


def bare_numbers(value):
    """Returns the numbers that stand in a list, and so have no name."""
    if isinstance(value, dict):
        return [number for inner in value.values() for number in bare_numbers(inner)]
    if not isinstance(value, list):
        return []
    numbers = [item for item in value if isinstance(item, int | float)]
    return numbers + [number for item in value for number in bare_numbers(item)]


@pytest.mark.slow
def test_the_fields_of_the_stores_messages_have_names():
    sent = []

    async def scenario(c):
        c.world.network.tap = lambda record, packed: sent.append((record[5], packed))
        await use_secrets(c)
        rpc = Rpc(await c.world.join("tester", "client"))
        store = StoreClient(rpc, members(c.spec))
        lease = await store.lease_grant(60)
        await store.put(b"a", b"1", lease=lease.id)
        await store.put(b"a", b"2", prev=True)
        await store.delete(b"a", prev=True)
        await store.lease_keepalive(lease.id)
        await store.lease(lease.id)
        await store.leases()
        await store.lease_revoke(lease.id)
        await store.hash("store-0", await store.revision())
        await store.status("store-0")
        await AdminClient(rpc, store.router).members()

    run_steady(scenario, workers=1)
    shown = [(kind, decoded(kind, unpack(packed))) for kind, packed in sent if kind.startswith("store.")]
    assert {kind for kind, body in shown if bare_numbers(body)} == set()
    assert dict(shown)["store.status.reply"]["ok"]["members"] == ["store-0", "store-1", "store-2"]


def test_a_body_cannot_steer_a_terminal():
    assert body_text("other", pack({"\x1b[2J": "\x9b\n"}), Secrets()).isprintable()
    assert body_text("other", b"\xc1", Secrets()) == "<1 bytes>"


@pytest.mark.parametrize("cls", MESSAGES)
def test_the_fields_of_rafts_messages_have_their_own_names(cls):
    hints = get_type_hints(cls)
    values = {field.name: True if hints[field.name] is bool else 10 + n for n, field in enumerate(fields(cls))}
    values |= {name: str(value) for name, value in values.items() if hints[name] is str}
    others = {"entries": (Entry(1, 1, b""),) * 2, "configuration": Configuration(("a",)), "data": b"x"}
    kind, body = message_body(cls(**{name: others.get(name, value) for name, value in values.items()}))
    assert raft_summary(kind, body) == [{**values, "entries": 2}[name] for name in SUMMARY_FIELDS[kind]]
    shown = json.loads(body_text(kind, pack(body), Secrets()))
    for name in set(FIELDS[kind].split()) - {*others, "chunk"}:
        assert shown[name] == values[name]
