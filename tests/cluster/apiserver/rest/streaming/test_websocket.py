"""Framing of several channels on one WebSocket."""

from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.apiserver.rest.streaming import websocket
from cluster.base.errors import StatusError


@given(st.sampled_from(("v5.channel.k8s.io", "v4.channel.k8s.io", "base64.channel.k8s.io", "")), st.binary())
def test_frames_round_trip(protocol: str, data: bytes) -> None:
    framed = websocket.encode_frame(1, data, protocol)
    assert isinstance(framed, str) is protocol.startswith("base64.")
    assert websocket.decode_frame(framed, protocol) == (1, data)


@given(st.one_of(st.binary(), st.text()), st.sampled_from(websocket.CHANNEL_PROTOCOLS))
def test_any_message_is_decoded_or_rejected(message: bytes | str, protocol: str) -> None:
    with suppress(StatusError):
        channel, _ = websocket.decode_frame(message, protocol)
        assert 0 <= channel <= 255


def test_protocol_choice() -> None:
    assert websocket.choose_protocol(["v5.channel.k8s.io", "v4.channel.k8s.io"]) == "v5.channel.k8s.io"
    assert websocket.choose_protocol([]) == ""
    assert (
        websocket.choose_protocol([websocket.BEARER_PROTOCOL_PREFIX + "abc", "v4.channel.k8s.io"])
        == "v4.channel.k8s.io"
    )
    assert websocket.choose_protocol(["SPDY/3.1"]) is None
    assert websocket.decode_frame("\0text", "v4.channel.k8s.io") == (0, b"text")


def test_terminal_sizes_and_exit_statuses() -> None:
    assert websocket.parse_terminal_size(b'{"Width":80,"Height":24}') == (80, 24)
    assert websocket.parse_terminal_size(b"{}") is websocket.parse_terminal_size(b"x") is None
    assert websocket.exit_status(0)["status"] == "Success"
    assert websocket.exit_status(3)["details"]["causes"] == [{"reason": "ExitCode", "message": "3"}]
    with pytest.raises(StatusError, match="empty"):
        websocket.decode_frame(b"", "v4.channel.k8s.io")
