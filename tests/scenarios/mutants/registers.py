"""Registers in memory and sets in a file, which speak the protocol of own clients on TCP.

As a program in a pod it listens on port 7000. It passes each write on to the host that its argument names, and
acknowledges the write even if that host does not answer. It appends the elements of sets to the file that LOG names,
and syncs them only with SYNC."""

import json
import os
import socket
import socketserver
import sys
from contextlib import suppress

PORT = 7000


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            request = json.loads(line)
            if request["f"] == "write":
                self.server.values[request["key"]] = request["value"]
                self.replicate(line)
            if request["f"] == "add":
                self.server.add(request["key"], request["value"])
                self.replicate(line)
            answer = {"id": request["id"], "type": "ok", "value": self.server.values.get(request.get("key"))}
            if request.get("key", "").startswith("set"):
                answer["value"] = list(answer["value"] or ())
            self.wfile.write(json.dumps(answer).encode() + b"\n")

    def replicate(self, line):
        if self.server.replica:
            with suppress(OSError), socket.create_connection((self.server.replica, PORT), 0.3) as replica:
                replica.sendall(line)
                replica.recv(1)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True

    def __init__(self, address, replica="", log="", syncs=False):
        super().__init__(address, Handler)
        self.values, self.replica = {}, replica
        self.log, self.syncs = log, syncs
        with suppress(OSError, ValueError), open(log) as lines:  # the last line may be torn
            for key, element in map(json.loads, lines):
                self.values.setdefault(key, []).append(element)

    def add(self, key, element):
        if self.log:
            os.makedirs(os.path.dirname(self.log), exist_ok=True)
            with open(self.log, "a") as file:
                print(json.dumps([key, element]), file=file, flush=True)
            for path in (self.log, os.path.dirname(self.log)) if self.syncs else ():
                os.fsync(descriptor := os.open(path, os.O_RDONLY))
                os.close(descriptor)
        self.values.setdefault(key, []).append(element)


if __name__ == "__main__":
    Server(("", PORT), *sys.argv[1:], log=os.environ.get("LOG", ""), syncs="SYNC" in os.environ).serve_forever()
