"""From the bytes of a query to those of its answer."""

from dataclasses import dataclass
from functools import lru_cache

from dns import flags, opcode, rcode, rdataclass, rdatatype, rrset
from dns.exception import DNSException
from dns.message import Message, from_wire, make_response

from nodes.addons.dns.records import CLUSTERSET_ZONE, SOA, TTL, ZONE, Record, RecordTable

OWN_ZONES = (f".{ZONE}", f".{CLUSTERSET_ZONE}", ".127.in-addr.arpa.")
HEADER, PLAIN_UDP, LARGEST_UDP, LARGEST_TCP = 12, 512, 4096, 65_535
MAX_ALIASES = 8
MAX_CACHED = 10_000


@dataclass(frozen=True, slots=True)
class OutsideName:
    """The answer needs `name`, which is not the cluster's. `response` has the aliases that lead to it."""

    name: str
    response: Message
    limit: int

    def refuse(self) -> bytes:
        """There is no upstream server."""
        self.response.set_rcode(rcode.NOERROR if self.response.answer else rcode.REFUSED)
        return _encode(self.response, self.limit)

    def complete(self, upstream: Message | None) -> bytes:
        """None: no upstream server has answered."""
        self.response.set_rcode(rcode.SERVFAIL if upstream is None else upstream.rcode())
        if upstream is not None:
            self.response.answer += upstream.answer
            self.response.authority += upstream.authority
        return _encode(self.response, self.limit)


class Responder:
    """Until `synced` is set, the cluster's names get SERVFAIL: NXDOMAIN would be believed."""

    def __init__(self, table: RecordTable) -> None:
        self.synced = False
        self._table = table
        self._version = table.version
        self._cache: dict[bytes, bytes] = {}
        """Answers by query, both without their id."""

    def respond(self, wire: bytes, *, tcp: bool = False) -> bytes | OutsideName:
        """b"" for what is no query."""
        if self._version != self._table.version or len(self._cache) >= MAX_CACHED:
            self._version, self._cache = self._table.version, {}
        if not tcp and (cached := self._cache.get(wire[2:])):
            return wire[:2] + cached
        if len(wire) < HEADER or int.from_bytes(wire[2:4]) & flags.QR:
            return b""
        try:
            query = from_wire(wire[:LARGEST_UDP])
            (question,) = query.question
        except DNSException, ValueError:
            return wire[:2] + (flags.QR | rcode.FORMERR).to_bytes(2) + bytes(8)
        response = make_response(query, recursion_available=True, our_payload=LARGEST_UDP, pad=0)
        limit = LARGEST_TCP if tcp else min(max(query.payload, PLAIN_UDP), LARGEST_UDP)
        try:
            if query.edns > 0:
                response.set_rcode(rcode.BADVERS)
            elif query.opcode() != opcode.QUERY or question.rdclass != rdataclass.IN:
                response.set_rcode(rcode.NOTIMP)
            elif outside := self._fill(response, question.name.to_text().lower(), rdatatype.to_text(question.rdtype)):
                return OutsideName(outside, response, limit)
        except DNSException:  # an externalName that DNS cannot express
            response.set_rcode(rcode.SERVFAIL)
        answer = _encode(response, limit)
        # Several addresses come in another order each time, so that clients spread over them.
        if self.synced and not tcp and len(wire) <= PLAIN_UDP and all(len(each) == 1 for each in response.answer):
            self._cache[wire[2:]] = answer[2:]
        return answer

    def _fill(self, response: Message, name: str, type: str) -> str:
        """Returns the name outside of the cluster that is still to be looked up, if any."""
        for _ in range(MAX_ALIASES):
            records = self._table.find(name)
            if not records and not f".{name}".endswith(OWN_ZONES):
                return name
            if not self.synced:
                break
            response.flags |= flags.AA
            wanted = [record for record in records or () if record.type in (type, "CNAME") or type == "ANY"]
            if not wanted:
                response.set_rcode(rcode.NXDOMAIN if records is None else rcode.NOERROR)
                response.authority.extend(_record_sets(_soa_of(name)))
                return ""
            response.answer.extend(_record_sets(*wanted))
            for host in sorted({record.value.split()[-1] for record in wanted if record.type in ("SRV", "NS")}):
                addresses = (each for each in self._table.find(host) or () if each.type == "A")
                response.additional.extend(_record_sets(*addresses))
            if wanted[0].type != "CNAME" or type == "CNAME":
                return ""
            name = wanted[0].value
        response.answer.clear()
        response.set_rcode(rcode.SERVFAIL)
        return ""


def _soa_of(name: str) -> Record:
    """Returns the SOA record of the name's zone, which says for how long a negative answer may be cached."""
    return SOA._replace(name=next(zone[1:] for zone in OWN_ZONES if f".{name}".endswith(zone)))


@lru_cache(maxsize=1024)
def _record_sets(*records: Record) -> tuple[rrset.RRset, ...]:
    """Groups records that share one name by their type."""
    return tuple(
        rrset.from_text(records[0].name, TTL, "IN", type, *(each.value for each in records if each.type == type))
        for type in sorted({each.type for each in records})
    )


def _encode(response: Message, limit: int) -> bytes:
    return response.to_wire(max_size=limit, prefer_truncation=True)
