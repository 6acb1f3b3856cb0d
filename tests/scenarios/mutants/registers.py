"""Registers in memory, which speak the protocol of own clients on TCP.

As a program in a pod it listens on port 7000. It passes each write on to the host that its argument names, and
acknowledges the write even if that host does not answer."""

import json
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
            answer = {"id": request["id"], "type": "ok", "value": self.server.values.get(request.get("key"))}
            self.wfile.write(json.dumps(answer).encode() + b"\n")

    def replicate(self, line):
        if self.server.replica:
            with suppress(OSError), socket.create_connection((self.server.replica, PORT), 0.3) as replica:
                replica.sendall(line)
                replica.recv(1)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True

    def __init__(self, address, replica=""):
        super().__init__(address, Handler)
        self.values, self.replica = {}, replica


if __name__ == "__main__":
    Server(("", PORT), *sys.argv[1:]).serve_forever()
