"""ZAP requests and replies, and the list of authorized keys against a simple model."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.bus.zeromq.handshakes import MAX_REJECTED_PEERS, OTHERS, RejectedPeers
from cluster.bus.zeromq.zap import AuthorizedKeys, ZapRequest, ZapVerdict, authorize, parse_request

A, B, C = (bytes([n]) * 32 for n in range(3))
NAMES = ("store-0", "cli-1", "cli-2")
REQUEST = [b"\x00way", b"", b"1.0", b"7", b"store-0", b"127.0.0.1", b"", b"CURVE", A]

steps = st.lists(st.tuples(st.sampled_from(NAMES), st.sampled_from([A, B, C, b"", None])), max_size=30)


@given(steps)
def test_a_key_is_authorized_while_any_host_has_it(done: list[tuple[str, bytes | None]]) -> None:
    keys, model = AuthorizedKeys(), dict.fromkeys(NAMES, b"")
    for name, key in done:
        if key is None:
            keys.drop(name)
        else:
            keys.set(name, key)
        model[name] = key or b""
        assert [key in keys for key in (A, B, C)] == [key in model.values() for key in (A, B, C)]
    assert b"" not in keys


@pytest.mark.parametrize(
    ("key", "behind", "verdict"),
    [
        (A, False, ZapVerdict.ALLOW),
        (A, True, ZapVerdict.ALLOW),
        (B, False, ZapVerdict.DENY),
        (B, True, ZapVerdict.DEFER),
        (b"", False, ZapVerdict.DENY),
    ],
)
def test_verdicts(key: bytes, behind: bool, verdict: ZapVerdict) -> None:
    keys = AuthorizedKeys()
    keys.set("store-0", A)
    assert authorize(key, keys, behind) is verdict


def test_a_request_and_its_answers() -> None:
    request = parse_request(REQUEST)
    assert request == ZapRequest((b"\x00way", b""), b"7", "store-0", "127.0.0.1", A)
    assert request.reply(ZapVerdict.ALLOW) == [b"\x00way", b"", b"1.0", b"7", b"200", b"OK", b"", b""]
    assert request.reply(ZapVerdict.DENY)[4] == b"400"


@pytest.mark.parametrize(
    "tail", [[b"NULL"], [b"PLAIN", b"user", b"secret"], [b"CURVE"], [b"CURVE", A[:31]], [b"CURVE", A, A]]
)
def test_malformed_credentials_are_no_key(tail: list[bytes]) -> None:
    request = parse_request([*REQUEST[:7], *tail])
    assert request is not None
    assert request.key == b""


@given(st.lists(st.binary(max_size=40) | st.sampled_from(REQUEST), max_size=12))
def test_any_frames_are_parsed_without_an_exception(parts: list[bytes]) -> None:
    request = parse_request(parts)
    assert request is None or len(request.key) in (0, 32)


def test_a_request_of_another_version_is_ignored() -> None:
    assert parse_request([*REQUEST[:2], b"2.0", *REQUEST[3:]]) is None


def test_each_refused_peer_is_reported_once_and_all_over_the_limit_together() -> None:
    peers = RejectedPeers()
    first = [peers.add(f"127.0.0.{n}", "why") for n in range(MAX_REJECTED_PEERS + 10) for _ in range(3)]
    assert first.count(True) == MAX_REJECTED_PEERS + 1
    assert len(peers.counts) == MAX_REJECTED_PEERS + 1
    assert peers.counts[OTHERS] == 30
    assert set(peers.counts.values()) == {3, 30}
