"""HTTP/2 without sockets. The packages h2 and hpack play the client, and refuse what the specification forbids."""

import gzip
from random import Random

import hpack
import pytest
from h2 import events
from h2.connection import H2Connection
from h2.settings import SettingCodes

from cluster.apiserver.auth.attributes import ANONYMOUS
from cluster.apiserver.rest.http2 import messages
from cluster.apiserver.rest.http2.header_decoder import MALFORMED, HeaderDecoder
from cluster.apiserver.rest.http2.session import MAX_STREAMS, WINDOW, Session
from cluster.apiserver.rest.simple_http import HttpResponse, body_parts
from cluster.base import http2
from cluster.base.errors import StatusError
from cluster.base.http2 import ProtocolError, frame, header_block

GET = [(":method", "GET"), (":scheme", "https"), (":authority", "x"), (":path", "/a?b=1&b=%20")]
BLOCK = header_block([(name.encode(), value.encode()) for name, value in GET])
WHOLE = http2.END_HEADERS | http2.END_STREAM


class Listener:
    def __init__(self):
        self.requests, self.drained, self.resets = [], [], []
        self.on_request, self.on_drained, self.on_reset = self.requests.append, self.drained.append, self.resets.append
        self.room = 1 << 30

    def has_room(self, stream, size):
        return size <= self.room


def new_session(max_body=1 << 20):
    listener = Listener()
    return Session(listener, 1 << 16, max_body), listener


def connected(max_body=1 << 20):
    client = H2Connection()
    client.initiate_connection()
    return client, *new_session(max_body)


def exchange(client, session):
    session.receive(client.data_to_send())
    return client.receive_data(session.outgoing())


def test_headers_are_decoded_as_they_were_encoded(seed):
    rng, encoder, decoder = Random(seed), hpack.Encoder(), HeaderDecoder(1 << 20)
    letters = [chr(code) for code in (*range(32, 127), 228, 0x20AC)]
    pool = [
        (rng.choice(("accept", f"x-{i}")), "".join(rng.choices(letters, k=rng.randrange(9) ** 2))) for i in range(99)
    ]
    pool += [("x-long", "a" * 5000), ("x-1", "a\r\nb"), ("X-Upper", "a")]
    for _ in range(150):
        if rng.random() < 0.05:
            encoder.header_table_size = rng.choice((0, 100, 4096))
        headers = [(*each, rng.random() < 0.1) for each in rng.choices(pool, k=rng.randrange(12))]
        decoded = decoder.decode(encoder.encode(headers, huffman=rng.random() < 0.7))
        assert [field[:2] for field in decoded] == [
            (MALFORMED if "\n" in value or name != name.lower() else name, value) for name, value, _ in headers
        ]


def test_random_blocks_are_refused_or_read_as_hpack_does(seed):
    rng, agreed = Random(seed), 0
    for _ in range(2000):
        block = bytes(rng.choice((rng.randrange(256), 0x40, 0x82, 0x81, 1, 2, 0x41)) for _ in range(rng.randrange(7)))
        try:
            wanted = [value.decode("utf-8", "replace") for _, value in hpack.Decoder().decode(block, raw=True)]
        except hpack.HPACKError:
            with pytest.raises(ProtocolError):
                HeaderDecoder(1 << 20).decode(block)
        else:
            assert [value for _, value, _ in HeaderDecoder(1 << 20).decode(block)] == wanted
            agreed += 1
    assert agreed > 100


@pytest.mark.slow
@pytest.mark.soak(seed=[1, 2])
def test_bodies_arrive_whole_in_both_directions_under_any_windows(seed):
    rng, (client, session, listener) = Random(seed), connected()
    client.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: rng.choice((700, 20_000, 1 << 20))})
    exchange(client, session)
    sent = {number: rng.randbytes(rng.choice((0, 1, 16_384, 70_000))) for number in range(1, 40, 2)}
    for number, body in sent.items():
        client.send_headers(number, [*GET, ("x-long", "b" * rng.choice((1, 40_000)))])
        for at in range(0, len(body), 16_000):
            client.send_data(number, body[at : at + 16_000], pad_length=rng.choice((None, 9)))
        client.end_stream(number)
    data = client.data_to_send()
    while data:
        size = rng.choice((1, 8, 50_000))
        session.receive(data[:size])
        data = data[size:]
    assert {stream.number: stream.body for stream in listener.requests} == sent
    for stream in listener.requests:
        session.send_head(stream, messages.head(200, [("X-Long", "c" * rng.choice((1, 40_000)))]))
        session.send_data(stream, bytes(stream.body[:9]))
        session.send_data(stream, bytes(stream.body[9:]), end=True)
    received, ended = dict.fromkeys(sent, b""), set()
    while len(ended) < len(sent):
        session.pause() if rng.random() < 0.3 else session.resume()
        for event in exchange(client, session):
            if isinstance(event, events.DataReceived):
                received[event.stream_id] += event.data
                client.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            elif isinstance(event, events.StreamEnded):
                ended.add(event.stream_id)
    assert received == sent
    assert (session.streams, listener.resets) == ({}, [])


def test_a_long_answer_takes_turns_with_the_others():
    client, session, listener = connected()
    client.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: 1 << 30})
    for number in (1, 3):
        client.send_headers(number, GET, end_stream=True)
    exchange(client, session)
    for stream, size in zip(listener.requests, (1 << 20, 10), strict=True):
        session.send_head(stream, messages.head(200, ()))
        session.send_data(stream, bytes(size))
    for _ in range(2):
        client.increment_flow_control_window(1000)
        exchange(client, session)
    assert [stream.number for stream in listener.drained] == [3]


def test_a_client_can_send_more_than_one_window_on_a_connection():
    client, session, listener = connected()
    exchange(client, session)
    numbers = range(1, 2 * (2 * WINDOW >> 20) + 2, 2)
    for number in numbers:
        client.send_headers(number, GET)
        for _ in range(64):
            client.send_data(number, bytes(1 << 14))  # h2 raises if the window is used up
        client.end_stream(number)
        exchange(client, session)
    assert [len(stream.body) for stream in listener.requests] == [1 << 20] * len(numbers)


def test_a_new_initial_window_counts_for_streams_that_are_open():
    client, session, listener = connected()
    client.send_headers(1, GET, end_stream=True)
    exchange(client, session)
    (stream,) = listener.requests
    client.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: 10})
    exchange(client, session)
    session.send_head(stream, messages.head(200, ()))
    session.send_data(stream, bytes(100))
    assert stream.sent_bytes == 10
    client.update_settings({SettingCodes.INITIAL_WINDOW_SIZE: 30})
    exchange(client, session)
    assert stream.sent_bytes == 30


@pytest.mark.parametrize("size", [0, 100])
def test_a_smaller_header_table_is_confirmed_by_the_next_answer(size):
    client, session, listener = connected()
    for number in (1, 3):
        client.send_headers(number, GET, end_stream=True)
    exchange(client, session)
    client.update_settings({SettingCodes.HEADER_TABLE_SIZE: size})
    client.reset_stream(1)  # its answer is never sent, so it cannot carry the confirmation
    exchange(client, session)
    for stream in listener.requests:
        session.send_head(stream, messages.head(200, ()))
    (answer,) = exchange(client, session)
    assert answer.headers == [(b":status", b"200")]
    assert client.decoder.header_table_size <= size


def test_a_client_that_expects_it_gets_100_continue():
    client, session, _ = connected()
    exchange(client, session)
    client.send_headers(1, [*GET, ("expect", "100-Continue")])
    client.send_headers(3, [*GET, ("expect", "100-continue")], end_stream=True)
    client.send_headers(5, GET)
    interim = [event for event in exchange(client, session) if isinstance(event, events.InformationalResponseReceived)]
    assert [(event.stream_id, event.headers) for event in interim] == [(1, [(b":status", b"100")])]


def test_nothing_is_kept_of_a_request_without_room():
    client, session, listener = connected()
    listener.room = 1000
    client.send_headers(1, [*GET, ("x-long", "b" * 1000)], end_stream=True)
    client.send_headers(3, GET)
    for size in (500, 500, 1):
        client.send_data(3, bytes(size), end_stream=size == 1)
    exchange(client, session)
    assert [(stream.is_dropped, stream.fields, stream.body) for stream in listener.requests] == [(True, [], b"")] * 2


def test_a_body_beyond_the_limit_is_not_kept_and_its_client_is_stopped():
    client, session, listener = connected(max_body=100)
    client.send_headers(1, GET)
    for _ in range(5):
        client.send_data(1, bytes(60))
    exchange(client, session)
    (stream,) = listener.requests
    assert len(stream.body) == 120
    session.send_head(stream, messages.head(413, ()))
    session.send_data(stream, b"no", end=True)
    *_, ended, reset = exchange(client, session)
    assert (type(ended), reset.error_code) == (events.StreamEnded, http2.NO_ERROR)


def test_a_body_somewhat_beyond_the_limit_is_answered_when_it_has_ended_and_without_a_reset():
    client, session, listener = connected(max_body=100)
    client.send_headers(1, GET)
    client.send_data(1, bytes(120))
    exchange(client, session)
    assert listener.requests == []
    client.send_data(1, bytes(60), end_stream=True)
    exchange(client, session)
    (stream,) = listener.requests
    assert len(stream.body) == 120
    session.send_head(stream, messages.head(413, ()))
    session.send_data(stream, b"no", end=True)
    assert type(exchange(client, session)[-1]) is events.StreamEnded


def test_streams_beyond_the_limit_and_after_goaway_are_refused_so_that_the_client_may_repeat_them():
    session, listener = new_session()
    last = 2 * MAX_STREAMS + 1
    session.receive(http2.PREFACE + b"".join(frame(http2.HEADERS, WHOLE, n, BLOCK) for n in range(1, last + 1, 2)))
    assert len(listener.requests) == MAX_STREAMS
    assert session.outgoing().endswith(frame(http2.RST_STREAM, 0, last, http2.REFUSED_STREAM.to_bytes(4)))
    session.receive(frame(http2.RST_STREAM, 0, 1, bytes(4)))
    assert listener.resets == listener.requests[:1]
    session.go_away()
    session.receive(frame(http2.HEADERS, WHOLE, last + 2, BLOCK))
    assert len(listener.requests) == MAX_STREAMS
    assert session.outgoing().startswith(frame(http2.GOAWAY, 0, 0, (last - 2).to_bytes(4) + bytes(4)))


BOMB = hpack.Encoder().encode([("x", "a" * 4000)] * 20)
VIOLATIONS = {
    "a frame that is too long": (frame(http2.DATA, 0, 1, bytes(20_000))[:9], http2.FRAME_SIZE_ERROR),
    "data without a stream": (frame(http2.DATA, 0, 1, b"a"), http2.PROTOCOL_ERROR),
    "an even stream": (frame(http2.HEADERS, WHOLE, 2, BLOCK), http2.PROTOCOL_ERROR),
    "an interrupted block": (frame(http2.HEADERS, 0, 1, b"") + frame(http2.PING, 0, 0, bytes(8)), http2.PROTOCOL_ERROR),
    "a block without an end": (
        frame(http2.HEADERS, 0, 1, b"") + frame(http2.CONTINUATION, 0, 1, bytes(16_000)) * 5,
        http2.ENHANCE_YOUR_CALM,
    ),
    "a short block that stands for long headers": (frame(http2.HEADERS, WHOLE, 1, BOMB), http2.ENHANCE_YOUR_CALM),
    "a window that overflows": (frame(http2.WINDOW_UPDATE, 0, 0, b"\x7f\xff\xff\xff"), http2.FLOW_CONTROL_ERROR),
    "half a setting": (frame(http2.SETTINGS, 0, 0, bytes(3)), http2.FRAME_SIZE_ERROR),
}


@pytest.mark.parametrize("name", VIOLATIONS)
def test_a_violation_ends_the_connection_with_its_code(name):
    data, code = VIOLATIONS[name]
    with pytest.raises(ProtocolError) as caught:
        new_session()[0].receive(http2.PREFACE + data)
    assert caught.value.code == code


def test_random_frames_raise_nothing_else(seed):
    rng, handed_on = Random(seed), 0
    for _ in range(500):
        session, listener = new_session(max_body=5)
        try:
            session.receive(http2.PREFACE + frame(http2.HEADERS, http2.END_HEADERS, 1, BLOCK))
            for _ in range(8):
                payload = rng.choice((BLOCK, b"", rng.randbytes(rng.choice((1, 4, 4, 6, 8)))))
                flags = rng.choice((0, 1, 4, WHOLE, rng.randrange(256)))
                session.receive(
                    frame(rng.choice((0, 0, 1, rng.randrange(12))), flags, rng.choice((0, 1, 1, 3)), payload)
                )
        except ProtocolError:
            session.close()
        assert len(set(listener.requests)) == len(listener.requests)
        handed_on += len(listener.requests)
    assert handed_on > 50


def read(headers, body=b""):
    fields = HeaderDecoder(1 << 20).decode(hpack.Encoder().encode(headers))
    return messages.read_request(fields, body, ANONYMOUS, "")


@pytest.mark.parametrize(("accepted", "encoding"), [("br, gzip", "gzip"), ("gzip;q=0", None), ("", None)])
def test_a_long_answer_is_compressed_only_on_request(accepted, encoding):
    headers, _ = body_parts(HttpResponse(200, b"{}"), accepted)
    assert headers.get("Content-Encoding") == encoding


def test_a_request_reads_as_it_does_in_http_1():
    more = [("accept", "a"), ("accept", "b"), ("cookie", "c"), ("cookie", "d"), ("content-encoding", "gzip")]
    request = read([*GET, *more], gzip.compress(b"{}"))
    assert (request.method, request.path, request.uri, request.body) == ("GET", "/a", "/a?b=1&b=%20", b"{}")
    assert (request.query, request.query_values) == ({"b": "1"}, {"b": ["1", " "]})
    assert request.headers == {"host": "x", "accept": "a, b", "cookie": "c; d"}


@pytest.mark.parametrize(
    ("headers", "body", "code"),
    [
        ([*GET, ("x", "a\r\nAuthorization: b")], b"", 400),
        ([*GET, ("x: a\r\ny", "b")], b"", 400),
        ([*GET, ("transfer-encoding", "chunked")], b"", 400),
        ([*GET, ("upgrade", "websocket")], b"", 400),
        ([*GET, ("content-length", "1")], b"{}", 400),
        ([*GET, (":path", "/b")], b"", 400),
        ([*GET, (":other", "b")], b"", 400),
        ([*GET[:3], (":path", "/a HTTP/1.1")], b"", 400),
        ([(":method", "GET /b"), *GET[1:]], b"", 400),
        (GET[:3], b"", 400),
        ([*GET, ("content-encoding", "gzip")], gzip.compress(b"{}")[:-3], 400),
        ([*GET, ("content-encoding", "gzip")], gzip.compress(bytes(4 << 20)), 413),
        ([*GET, ("content-encoding", "br")], b"a", 415),
    ],
    ids=range(13),
)
def test_a_malformed_request_is_refused(headers, body, code):
    with pytest.raises(StatusError) as caught:
        read(headers, body)
    assert caught.value.code == code
