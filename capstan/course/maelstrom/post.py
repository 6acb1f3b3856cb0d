"""What all senders of a run share: addresses, the clients' requests, counts, and the transcript of messages."""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from typing import TextIO

from capstan.course.maelstrom.protocol import (
    HARNESS,
    Body,
    Field,
    LimitError,
    Message,
    ProtocolError,
    canonical,
    check_answer,
)
from capstan.course.maelstrom.services import SERVICES
from cluster.world.host import Host

MAX_MESSAGES = 1_000_000
MAX_TRANSCRIPT = MAX_ANSWERS = 128 << 20


class Post:
    def __init__(
        self, nodes: Sequence[str], fields: Mapping[str, Field], transcript: TextIO, now: Callable[[], float]
    ) -> None:
        self.requests: dict[str, list[Body]] = {}
        """By client; a request's msg_id is its place, from 1."""
        self.messages = self.between_servers = 0
        self.awaited: dict[str, int] = {}
        """The msg_id of the request of each client that has had no answer yet."""
        self.stray = ""
        """A sentence on the first answer to a client that named none of its requests."""
        self.digest = hashlib.blake2b(digest_size=16)
        self._servers = dict.fromkeys((*nodes, *SERVICES))
        self._fields, self._transcript, self._now = fields, transcript, now
        self._written = self._answered = 0

    def send(self, host: Host, dest: str, body: Body, src: str = "") -> None:
        """The bus carries the line that the receiver reads, so that any JSON arrives as it was sent."""
        self.messages += 1
        self.between_servers += host.name in self._servers and dest in self._servers
        line = f'{{"id":{self.messages},"src":"{src or host.name}","dest":"{dest}","body":{canonical(body)}}}'
        entry = f'{{"time":{self._now():.6f},{line[1:]}\n'
        self._answered += len(line) * (dest in self.requests)
        self.digest.update(entry.encode())
        if self._written < MAX_TRANSCRIPT:
            self._written += self._transcript.write(entry)
        kind = body.get("type")
        host.bus.send(dest, kind[:64] if type(kind) is str and kind.isprintable() else "message", line)

    def check(self, node: str, message: Message) -> None:
        """ProtocolError unless the node may send this. It may pass a message on in its first sender's name."""
        src, dest, body = message
        if src not in self._servers and src not in self.requests:
            raise ProtocolError(f'its src must be "{node}", the node_id in init')
        if self.messages >= MAX_MESSAGES:
            raise LimitError(f"a run takes {MAX_MESSAGES:,} messages; send fewer, or lower --rate or --time-limit")
        if self._answered > MAX_ANSWERS:
            raise LimitError(f"a history takes {MAX_ANSWERS >> 20} MB of answers; lower --rate or --time-limit")
        if dest in SERVICES and src in self.requests:
            raise ProtocolError(f'to a service its src must be "{node}"')
        if dest in self._servers or dest == HARNESS:
            return
        if dest not in self.requests:
            raise ProtocolError(f"there is no such dest; a client, or one of {', '.join(self._servers)}")
        asked, number = self.requests[dest], body.get("in_reply_to")
        # As in Maelstrom, a client ignores all but the answer that it waits for.
        if type(number) is not int or not 0 < number <= len(asked):
            if not self.stray and str(body.get("type")).endswith(("_ok", "error")):
                remedy = '"in_reply_to" is the msg_id of the request'
                self.stray = f"{node} sent {canonical(body):.200}, which answers no request of {dest}; {remedy}"
        elif number == self.awaited.get(dest):
            check_answer(asked[number - 1], body, self._fields)
            del self.awaited[dest]
