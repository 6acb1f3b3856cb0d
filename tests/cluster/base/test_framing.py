"""Frames: the same bytes on disk and on sockets as ever, whole however they arrive, and a tail that was cut off."""

import io

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.base.framing import FrameBuffer, encode_frame, iter_frames, read_frame
from cluster.journal.records import frame, read

PAYLOADS = st.lists(st.binary(max_size=20), max_size=6)


def test_a_frame_is_four_bytes_of_length_and_the_payload():
    assert encode_frame(b"abc") == b"\0\0\0\x03abc"


@given(payloads=PAYLOADS, cuts=st.lists(st.integers(1, 9), min_size=1, max_size=9))
def test_frames_are_whole_in_whatever_pieces_they_arrive(payloads, cuts):
    data, buffer, found = b"".join(map(encode_frame, payloads)), FrameBuffer(), []
    while data:
        for size in cuts:
            found += buffer.feed(data[:size])
            data = data[size:]
    assert found == payloads


@given(payloads=PAYLOADS, tail=st.binary(max_size=3))
def test_a_tail_that_was_cut_off_is_left(payloads, tail):
    whole = b"".join(map(encode_frame, payloads))
    found = list(iter_frames(whole + tail))
    assert [payload for payload, _ in found] == payloads
    assert not found or found[-1][1] == len(whole)


def test_reading_from_a_pipe():
    pipe = io.BytesIO(encode_frame(b"one") + encode_frame(b"") + encode_frame(b"three")[:-1])
    assert [read_frame(pipe) for _ in range(4)] == [b"one", b"", None, None]


def test_an_announcement_over_the_limit_is_refused():
    buffer = FrameBuffer(limit=10)
    assert buffer.feed(encode_frame(b"x" * 10)) == [b"x" * 10]
    with pytest.raises(ValueError, match="11 bytes is over the limit of 10"):
        buffer.feed(b"\0\0\0\x0b")


def test_files_of_the_last_release_open():
    record = b"\0\0\0\x14\x96\xcb?\xf8\0\0\0\0\0\0\x07\xa1p\x01\xa4boot\x80"
    assert list(read(record)) == [(1.5, 7, "p", 1, "boot", {})]
    assert frame((1.5, 7, "p", 1, "boot", {})) == record


def test_a_damaged_record_ends_a_journal():
    good = frame((1.5, 7, "p", 1, "boot", {}))
    assert len(list(read(good + encode_frame(b"\xc1") + good))) == 1
