"""Protobuf bodies: one that a real kubectl sent, and what the tables and odd bytes make of others."""

import struct
from contextlib import suppress
from random import Random

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.api.schemas.conversion import served_versions
from cluster.api.validation.strict_fields import unknown_fields
from cluster.api.wire import messages
from cluster.apiserver.rest.review_kinds import REVIEW_KINDS
from cluster.apiserver.rest.serialization import protobuf
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.base.errors import StatusError

CONFIG_MAP = bytes.fromhex(
    "6b387300 0a0f 0a027631 1209436f6e6669674d6170 121c 0a12 0a027831 1200 1a00 2200 2a00 3200 3800 4200"
    "1206 0a0161 120162 1a00 2200".replace(" ", "")
)
"""kubectl create configmap x1 --from-literal=a=b"""


def varint(number: int) -> bytes:
    low = bytearray()
    while number > 127:
        low.append(number & 127 | 128)
        number >>= 7
    return bytes((*low, number))


def field(number: int, payload: bytes | int) -> bytes:
    if isinstance(payload, int):
        return varint(number << 3) + varint(payload)
    return varint(number << 3 | 2) + varint(len(payload)) + payload


def body(version: str, kind: str, raw: bytes) -> bytes:
    meta = field(1, version.encode()) + field(2, kind.encode())
    return protobuf.MAGIC + field(1, meta) + field(2, raw)


def test_a_body_recorded_from_kubectl() -> None:
    found = decode_body(CONFIG_MAP, "application/vnd.kubernetes.protobuf")
    assert found == {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "x1"}, "data": {"a": "b"}}


def test_zeros_are_kept_for_pointers_only() -> None:
    spec = field(1, 0) + field(5, 0) + field(7, 0)  # replicas, minReadySeconds, paused
    assert decode_body(body("apps/v1", "Deployment", field(2, spec)), protobuf.MEDIA)["spec"] == {"replicas": 0}


def test_inline_messages_maps_and_special_types() -> None:
    volume = field(1, b"v") + field(2, field(2, b""))  # name, emptyDir {}
    port = field(3, 80) + field(4, field(1, 1) + field(3, b"web"))
    limits = field(8, field(1, field(1, b"cpu") + field(2, field(1, b"100m"))))
    pod = decode_body(body("v1", "Pod", field(2, field(1, volume) + field(2, field(1, b"c") + limits))), protobuf.MEDIA)
    assert pod["spec"]["volumes"] == [{"name": "v", "emptyDir": {}}]
    assert pod["spec"]["containers"] == [{"name": "c", "resources": {"limits": {"cpu": "100m"}}}]
    service = decode_body(body("v1", "Service", field(2, field(1, port))), protobuf.MEDIA)
    assert service["spec"]["ports"] == [{"port": 80, "targetPort": "web"}]
    secret = decode_body(body("v1", "Secret", field(2, field(1, b"k") + field(2, b"\0\1"))), protobuf.MEDIA)
    assert secret["data"] == {"k": "AAE="}
    stamp = field(8, field(1, 60))
    meta = decode_body(body("v1", "Namespace", field(1, field(1, b"n") + stamp)), protobuf.MEDIA)["metadata"]
    assert meta == {"name": "n", "creationTimestamp": "1970-01-01T00:01:00Z"}


def test_a_token_request_keeps_its_bound_object() -> None:
    sent = body("authentication.k8s.io/v1", "TokenRequest", field(2, field(3, field(1, b"Pod") + field(3, b"p"))))
    assert protobuf.decode(sent)["spec"] == {"boundObjectRef": {"kind": "Pod", "name": "p"}}


def test_a_zero_without_omitempty_is_kept() -> None:
    assert protobuf.decode(body("scheduling.k8s.io/v1", "PriorityClass", field(2, 0)))["value"] == 0


def test_the_unions_and_numbers_of_a_schema() -> None:
    inner = field(5, b"number") + varint(9 << 3 | 1) + struct.pack("<d", 1.5)
    for sent, expected in (
        (field(24, field(1, inner)), {"items": {"type": "number", "maximum": 1.5}}),
        (field(30, field(1, 0)), {"additionalProperties": False}),
        (field(30, field(1, 1)), {"additionalProperties": True}),
        (field(30, field(1, 1) + field(2, b"")), {"additionalProperties": {}}),
    ):
        found = protobuf.decode(body("apiextensions.k8s.io/v1", "CustomResourceValidation", field(1, sent)))
        assert found["openAPIV3Schema"] == expected


SAMPLES = {
    "string": (b"a", "a"),
    "int": ((1 << 64) - 2, -2),
    "bool": (1, True),
    "bytes": (b"\0\1", "AAE="),
    "Time": (field(1, 60), "1970-01-01T00:01:00Z"),
    "MicroTime": (field(1, 60) + field(2, 5000), "1970-01-01T00:01:00.000005Z"),
    "Quantity": (field(1, b"1Gi"), "1Gi"),
    "IntOrString": (field(2, 80), 80),
    "Raw": (field(1, b'{"a":1}'), {"a": 1}),
    "Strings": (field(1, b"a"), ["a"]),
    "apiextensions.JSONSchemaProps": (field(5, b"object"), {"type": "object"}),
}


def filled(type: str):
    """A value with all its fields, in protobuf and as JSON has it."""
    if type in SAMPLES:
        return SAMPLES[type]
    data, obj = b"", {}
    for number, about in messages.message(type).items():
        raw, value = filled(about.type)
        data += field(number, field(1, b"k") + field(2, raw) if about.map else raw)
        obj |= (
            value if about.inline else {about.name: [value] if about.repeated else {"k": value} if about.map else value}
        )
    return data, obj


def test_a_body_with_every_field_loses_nothing() -> None:
    for kind in (*served_versions(), *REVIEW_KINDS):
        data, expected = filled(messages.message_of(kind.api_version, kind.kind))
        found = protobuf.decode(body(kind.api_version, kind.kind, data))
        assert found == {"apiVersion": kind.api_version, "kind": kind.kind, **expected}
        assert unknown_fields(found) == []


def test_invalid_bodies() -> None:
    for data, reason, word in (
        (b"{}", "BadRequest", "6b 38 73 00"),
        (body("v1", "Widget", b""), "UnsupportedMediaType", "Widget"),
        (body("v1", "Pod", b"\x0a\x7f"), "BadRequest", "ends within field 1"),
        (body("v1", "Pod", b"\x08\x01"), "BadRequest", "metadata"),
        (body("v1", "Pod", b"\x0b"), "BadRequest", "wire type 3"),
        (body("v1", "ConfigMap", field(1, field(1, b"\xff"))), "BadRequest", "UTF-8"),
        (protobuf.MAGIC + field(3, b"gzip"), "BadRequest", "encoding"),
    ):
        with pytest.raises(StatusError, match=word) as caught:
            protobuf.decode(data)
        assert caught.value.reason == reason


@given(st.binary(max_size=200))
def test_any_bytes_are_decoded_or_rejected(data: bytes) -> None:
    for kind in ("Pod", "ConfigMap", "CertificateSigningRequest"):
        with suppress(StatusError):
            protobuf.decode(body("v1", kind, data[:100]))
    with suppress(StatusError):
        protobuf.decode(protobuf.MAGIC + data)


# ── messages of the tables with strange values ───────────────────────────────────────────────────────────────

NUMBERS = (0, 1, 2, 80, 1 << 31, 1 << 62, 1 << 63, (1 << 64) - 1)
SECONDS = (0, 1, 1_700_000_000, 1 << 40, 1 << 55, (1 << 64) - 62_135_596_801, 253_402_300_800, *NUMBERS)
TEXTS = (b"", b"a", b"web", b"\xff\xfe", b"\xc3\xa4", b"\0", b"v1")
EMBEDDED = (b"{}", b"[1]", b"1e999", b"NaN", b"1" * 100, b'"\\ud800"', b"[" * 600 + b"]" * 600, b"[" * 100_000, b"\xff",
            b'{"a":' * 900 + b"1" + b"}" * 900, b"null")  # fmt: skip


def message(rng: Random, name: str, depth: int = 0) -> bytes:
    """By the tables, with half of its fields, whose values are from sound to absurd."""
    parts = []
    for number, about in messages.message(name).items():
        for _ in range(rng.choice((0, 1)) * (rng.choice((1, 2)) if about.repeated else 1)):
            value = scalar(rng, about.type, depth)
            if about.map:
                packed = value if isinstance(value, bytes) else varint(value)
                value = field(1, rng.choice(TEXTS)) + field(2, packed)
            parts.append(field(number, value))
    return b"".join(parts)


def scalar(rng: Random, type: str, depth: int) -> bytes | int:
    if type in protobuf.VARINTS:
        return rng.choice(NUMBERS)
    if type in messages.rows():
        return message(rng, type, depth + 1) if depth < (3 if "JSONSchema" in type else 6) else b""
    match type:
        case "Time" | "MicroTime":
            return field(1, rng.choice(SECONDS)) + field(2, rng.choice((*NUMBERS, 999_999_999)))
        case "IntOrString":
            return field(1, rng.choice((0, 1, 5))) + field(2, rng.choice(NUMBERS)) + field(3, rng.choice(TEXTS))
        case "Raw":
            return field(1, rng.choice(EMBEDDED))
        case "Quantity" | "Strings":
            return field(1, rng.choice((b"1Gi", *TEXTS)))
    return rng.choice(TEXTS)


def test_any_message_decodes_to_json_values_or_is_rejected(seed: int) -> None:
    """As deep as a body may be, with numbers of 64 bits and text that is Unicode: what follows takes no other."""
    rng = Random(seed)
    for _ in range(300):
        name = rng.choice(list(messages.rows()))
        package, kind = name.split(".")
        group, _, version = package.partition("-")
        sent = body(f"{group}/{version or 'v1'}", kind, message(rng, name))
        with suppress(StatusError):
            orjson.dumps(decode_body(sent, protobuf.MEDIA))
