"""Failed handshakes, from ZeroMQ's monitor events: peers that have succeeded are never reported, in whatever order
events come."""

from errno import EAGAIN, EPIPE
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.bus.zeromq.handshakes import (
    CLOSED_EARLY,
    INVALID_HANDSHAKE,
    MECHANISM_MISMATCH,
    NO_GREETING,
    NO_KEY,
    NOT_ZMTP,
    UNKNOWN_ADDRESS,
    HandshakeMonitor,
    why_protocol,
    why_undetailed,
)
from cluster.bus.zeromq.network_state import NetworkState


def test_a_peer_that_does_not_speak_zeromq() -> None:
    monitor = HandshakeMonitor()
    monitor.on_accepted(5, "127.0.0.9")
    assert monitor.on_disconnected(5) == ("127.0.0.9", NOT_ZMTP)


def test_a_peer_that_succeeds_and_disconnects() -> None:
    monitor = HandshakeMonitor()
    monitor.on_accepted(5, "127.0.0.9")
    monitor.on_succeeded()
    assert monitor.on_disconnected(5) is None
    monitor.on_accepted(5, "127.0.0.8")  # the descriptor of another
    assert monitor.on_disconnected(5) == ("127.0.0.8", NOT_ZMTP)


def test_a_failure_belongs_to_the_connection_that_ends_next() -> None:
    monitor = HandshakeMonitor()
    monitor.on_accepted(5, "a")
    monitor.on_accepted(6, "b")
    monitor.on_failed(NO_KEY)
    assert monitor.on_disconnected(6) == ("b", NO_KEY)
    monitor.on_failed("")  # reported by another part
    assert monitor.on_disconnected(5) is None


def test_a_failure_of_an_unknown_connection_is_reported() -> None:
    monitor = HandshakeMonitor()
    monitor.on_failed(INVALID_HANDSHAKE)
    assert monitor.on_disconnected(7) == (UNKNOWN_ADDRESS, INVALID_HANDSHAKE)


@pytest.mark.parametrize(
    ("why", "expected"),
    [
        (why_protocol(MECHANISM_MISMATCH), NO_KEY),
        (why_protocol(0x11000001), INVALID_HANDSHAKE),
        (why_undetailed(EAGAIN), NO_GREETING),
        (why_undetailed(EPIPE), CLOSED_EARLY),
    ],
)
def test_reasons(why: str, expected: str) -> None:
    assert why == expected


@given(st.randoms(use_true_random=False), st.integers(1, 200))
def test_successful_peers_are_never_reported_and_failures_always(rng: Random, length: int) -> None:
    """A model of ZeroMQ's thread: connections are accepted, succeed, fail with or without an event, and close;
    descriptors are used again."""
    monitor = HandshakeMonitor()
    state: dict[int, str] = {}
    for number in range(length):
        fresh = [fd for fd, what in state.items() if what == "new"]
        step = rng.choice(["accept", "succeed", "fail", "end", "garbage"])
        if step == "accept":
            fd = min(set(range(3, 3 + length)) - set(state))
            state[fd] = "new"
            monitor.on_accepted(fd, str(number))
        elif step == "succeed" and fresh:
            state[rng.choice(fresh)] = "succeeded"
            monitor.on_succeeded()
        elif step == "fail" and fresh:
            fd = rng.choice(fresh)
            del state[fd]
            monitor.on_failed(NO_KEY)
            found = monitor.on_disconnected(fd)
            assert found is not None
            assert found[1] == NO_KEY
        elif step == "end" and len(fresh) < len(state):
            fd = rng.choice([fd for fd, what in state.items() if what == "succeeded"])
            del state[fd]
            assert monitor.on_disconnected(fd) is None
        elif step == "garbage" and fresh:
            fd = rng.choice(fresh)
            del state[fd]
            found = monitor.on_disconnected(fd)
            assert found is None or found[1] == NOT_ZMTP


def test_the_address_of_a_command_that_has_left_is_still_one_of_the_cluster() -> None:
    state = NetworkState(None, None)
    state._apply({"op": "peers", "set": {"cli-7-0": ["client", "127.9.255.1", 7000]}, "gone": []})
    state._apply({"op": "peers", "set": {}, "gone": ["cli-7-0"]})
    assert state.knows("127.9.255.1")
    assert not state.knows("127.10.255.1")
