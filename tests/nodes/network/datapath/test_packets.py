"""The packets that the data path reads and writes, against RFC 1071's checksum as that text computes it."""

import socket
import struct
from random import Random

import pytest

from nodes.network.datapath.private import packets
from nodes.network.datapath.private.packets import Packet

TCP, UDP, ICMP = socket.IPPROTO_TCP, socket.IPPROTO_UDP, socket.IPPROTO_ICMP


def is_intact(data):
    total = sum(word for (word,) in struct.iter_unpack("!H", data + bytes(len(data) % 2)))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return total == 0xFFFF


def is_intact_tcp(raw):
    return is_intact(raw[12:20] + struct.pack("!2H", TCP, len(raw) - 20) + raw[20:])


def address(rng):
    return socket.inet_ntoa(rng.randbytes(4)), rng.choice((1, 65_535, rng.randrange(65_536)))


def syns(rng):
    for sequence in (0, 2**32 - 1, *(rng.getrandbits(32) for _ in range(200))):
        source, target = address(rng), address(rng)
        head = struct.pack("!2H2I2B", source[1], target[1], sequence, 0, 0x50, 0x02)
        yield sequence, Packet("TCP", source, target, head + rng.randbytes(6 + rng.randrange(41)))


def test_a_syn_that_is_sent_again_differs_only_in_its_checksum(seed):
    for _, syn in syns(Random(seed)):
        raw = packets.again(syn)
        sent = packets.parse(raw)
        assert (sent[:3], sent.segment[:16], sent.segment[18:]) == (syn[:3], syn.segment[:16], syn.segment[18:])
        assert (is_intact_tcp(raw), int.from_bytes(raw[2:4])) == (True, len(raw))


def test_a_refusal_goes_back_and_acknowledges_the_syn(seed):
    for sequence, syn in syns(Random(seed)):
        raw = packets.refusal(syn)
        reset = packets.parse(raw)
        assert (reset.source, reset.target, is_intact_tcp(raw)) == (syn.target, syn.source, True)
        assert struct.unpack_from("!8xI2B", reset.segment) == ((sequence + 1) % 2**32, 0x50, 0x14)


@pytest.mark.parametrize("size", [0, 1, 1473, 65_507])
def test_a_datagram_is_read_as_it_was_written_also_behind_options(seed, size):
    rng = Random(seed)
    source, target, data = address(rng), address(rng), rng.randbytes(size)
    raw = packets.with_header(UDP, source[0], target[0], packets.datagram(source, target, data))
    for each in (raw, b"\x47" + raw[1:20] + b"\x01" * 8 + raw[20:]):
        found = packets.parse(each)
        assert (*found[:3], found.payload) == ("UDP", source, target, data)


def test_an_error_quotes_the_packet_that_caused_it(seed):
    for _, syn in syns(Random(seed)):
        error = packets.unreachable(packets.NO_HOST, TCP, syn.source[0], syn.target[0], syn.segment)
        assert (error[:2], is_intact(error)) == (b"\3\1", True)
        assert packets.parse(error[8:], quoted=True) == syn._replace(segment=syn.segment[:8])
        assert packets.parse(error[8:]) is None


def test_the_identifier_of_a_ping_is_the_port_of_its_client():
    request, reply = (struct.pack("!B3x2H", kind, 4711, 1) + b"data" for kind in (packets.ECHO, packets.ECHO_REPLY))
    there = packets.parse(packets.with_header(ICMP, "10.244.0.2", "10.244.1.2", request))
    back = packets.parse(packets.with_header(ICMP, "10.244.1.2", "10.244.0.2", reply))
    assert (there.source, there.target, there.payload) == (("10.244.0.2", 4711), ("10.244.1.2", 0), request)
    assert (back.source, back.target) == (there.target, there.source)


def test_any_bytes_give_a_whole_packet_or_none(seed):
    rng, outcomes = Random(seed), set()
    for _ in range(3000):
        raw = bytearray(rng.randbytes(rng.randrange(10, 90)))
        raw[9] = rng.choice((TCP, UDP, ICMP, 132))
        found = packets.parse(bytes(raw))
        outcomes.add(found and found.protocol)
        if found and found.protocol == "TCP":
            assert all(map(is_intact_tcp, (packets.again(found), packets.refusal(found))))
    assert outcomes == {None, "TCP", "UDP", "ICMP"}
