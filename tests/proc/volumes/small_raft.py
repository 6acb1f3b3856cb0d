"""A set that three pods replicate by Raft over UDP. It needs only the standard library.

`small_raft.py server [BUG]` is a member. With `forgets-vote` it stores the term without the vote, and with
`follower-skips-sync` it acknowledges entries that it has not synced. `small_raft.py client` speaks to Capstan.
"""

import json
import os
import random
import select
import socket
import sys
import threading
import time
from contextlib import suppress

NAMES, PORT = ("db-0", "db-1", "db-2"), 7000
BATCH = 15


class Member:
    def __init__(self, bug):
        self.bug, self.name = bug, socket.gethostname()
        self.peers = [each for each in NAMES if each != self.name]
        self.term, self.vote, self.log, self.commit = 0, None, [[0, None]], 0
        self.next, self.waiting, self.addresses, self.inbox = {}, {}, {}, socket.socket(type=socket.SOCK_DGRAM)
        self.greeting, self.resolved = 0, {}
        self.recover()
        self.become("follower")
        self.postpone()
        self.inbox.bind(("", PORT))

    def recover(self):
        self.file, whole = os.open("/data/log", os.O_RDWR | os.O_CREAT | os.O_APPEND), 0
        with open("/data/log", "rb") as file, suppress(ValueError):
            for line in file:
                self.term, self.vote, index, entries = json.loads(line[: line.index(b"\n")])
                self.log[index:] = entries
                whole += len(line)
        os.ftruncate(self.file, whole)
        os.fsync(self.file)
        os.fsync(os.open("/data", os.O_RDONLY))

    def store(self, index=None, *, syncs=True):
        """An error of the disk ends the program, since it no longer knows what is stored."""
        index = index or len(self.log)
        vote = None if self.bug == "forgets-vote" else self.vote
        os.write(self.file, json.dumps([self.term, vote, index, self.log[index:]]).encode() + b"\n")
        if syncs:
            os.fsync(self.file)

    def become(self, role):
        self.role, self.waiting = role, {}
        with open("/tmp/role", "w") as file:
            file.write(role)

    def postpone(self):
        self.due = time.monotonic() + (0.1 if self.role == "leader" else random.uniform(1, 2))

    def send(self, to, **message):
        with suppress(OSError, KeyError):
            if isinstance(to, str):
                to = self.addresses.get(to) or self.resolved[to]
            self.inbox.sendto(json.dumps({"term": self.term, "name": self.name, **message}).encode(), to)

    def on_timeout(self):
        if self.role == "leader":
            for peer in self.peers:
                self.replicate(peer)
        else:
            self.term, self.vote = self.term + 1, self.name
            self.become("candidate")
            self.store()
            for peer in self.peers:
                self.send(peer, kind="ask_vote", last=[self.log[-1][0], len(self.log)])
        self.postpone()

    def replicate(self, peer):
        index = self.next[peer]
        self.send(peer, kind="append", index=index, before=self.log[index - 1][0], entries=self.log[index:][:BATCH])

    def propose(self, value):
        self.log.append([self.term, value])
        self.store(len(self.log) - 1)
        for peer in self.peers:
            self.replicate(peer)

    def receive(self, message, address):
        if "kind" not in message:
            return self.on_request(message, address)
        self.addresses[message["name"]] = address
        if message["kind"] == "hello":
            return None
        is_newer = message["term"] > self.term
        if is_newer:
            self.term, self.vote = message["term"], None
            self.become("follower")
        if is_newer and message["kind"] != "ask_vote":
            self.store()
        if message["term"] < self.term:
            return self.send(address, kind="voted", granted=False)
        return getattr(self, f"on_{message['kind']}")(message, address)

    def on_ask_vote(self, message, address):
        is_granted = self.vote in (None, message["name"]) and message["last"] >= [self.log[-1][0], len(self.log)]
        if is_granted:
            self.vote = message["name"]
            self.postpone()
        self.store()
        self.send(address, kind="voted", granted=is_granted)

    def on_voted(self, message, address):
        if message["granted"] and self.role == "candidate":
            self.become("leader")
            self.next = dict.fromkeys(self.peers, len(self.log))
            self.propose(None)
            self.postpone()

    def on_append(self, message, address):
        index, entries = message["index"], message["entries"]
        if self.role == "candidate":
            self.become("follower")
        self.postpone()
        if index > len(self.log) or self.log[index - 1][0] != message["before"]:
            return self.send(address, kind="appended", fits=False, next=max(1, min(index - BATCH, len(self.log))))
        if [term for term, _ in self.log[index:][: len(entries)]] != [term for term, _ in entries]:
            self.log[index:] = entries
            self.store(index, syncs=self.bug != "follower-skips-sync")
        return self.send(address, kind="appended", fits=True, next=index + len(entries))

    def on_appended(self, message, address):
        if self.role != "leader":
            return
        self.next[message["name"]] = message["next"]
        if message["fits"] and self.log[message["next"] - 1][0] == self.term:
            self.commit = max(self.commit, message["next"] - 1)
        for index in [each for each in self.waiting if each <= self.commit]:
            request, client = self.waiting.pop(index)
            added = [value for _, (key, value) in filter(lambda e: e[1], self.log[:index]) if key == request["key"]]
            self.send(client, id=request["id"], type="ok", value=added if request["f"] == "read" else None)
        if message["next"] + BATCH < len(self.log) or not message["fits"]:
            self.replicate(message["name"])

    def on_request(self, request, address):
        if self.role != "leader":
            return self.send(address, id=request["id"], type="fail")
        self.waiting[len(self.log)] = request, address
        return self.propose([request["key"], request["value"]] if request["f"] == "add" else None)

    def greet(self):
        """A reboot changes the pod's address. Peers learn it at once, as they do when a real server dials them."""
        for peer in self.peers:
            self.send(peer, kind="hello")
        self.greeting = time.monotonic() + 0.1

    def resolve(self, peer):
        """Runs in a thread. A power cut may take kube-dns, and a lookup of 5 s would then miss the whole election."""
        while peer not in self.addresses:
            with suppress(OSError):
                self.resolved[peer] = socket.gethostbyname(f"{peer}.db"), PORT
            time.sleep(0.1)

    def run(self):
        for peer in self.peers:
            threading.Thread(target=self.resolve, args=[peer], daemon=True).start()
        while True:
            if time.monotonic() >= self.greeting:
                self.greet()
            if select.select([self.inbox], [], [], max(0, min(self.due, self.greeting) - time.monotonic()))[0]:
                with suppress(ConnectionError):
                    data, address = self.inbox.recvfrom(65536)
                    self.receive(json.loads(data), address)
            if time.monotonic() >= self.due:
                self.on_timeout()


def ask(request):
    """Tries the members in a random order, until one does not refuse."""
    for name in random.sample(NAMES, len(NAMES)):
        with socket.socket(type=socket.SOCK_DGRAM) as link:
            link.settimeout(0.7)
            try:
                link.sendto(json.dumps(request).encode(), (f"{name}.db", PORT))
                answer = json.loads(link.recv(65536))
            except OSError as error:
                return {"type": "unknown", "error": str(error)}
        if answer["type"] == "ok":
            return {"type": "ok", "value": answer["value"]}
    return {"type": "fail", "error": "no leader"}


if sys.argv[1] == "server":
    Member("".join(sys.argv[2:])).run()
for request in map(json.loads, sys.stdin):
    answer = ask(request) if request["f"] in ("add", "read") else {"type": "ok"}
    print(json.dumps({"id": request["id"], **answer}), flush=True)
