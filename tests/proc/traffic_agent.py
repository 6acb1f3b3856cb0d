"""An ordinary program for pods: it serves port 80 of all addresses, and opens connections when a test says so."""

import json
import os
import socket
import socketserver
import threading
import time
from contextlib import suppress

NAME = os.environ["HOSTNAME"]
kept = {}


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128


class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        with suppress(OSError):
            for line in self.rfile:
                self.wfile.write(f"{NAME} {self.client_address[0]} ".encode() + line)


class EchoDatagram(socketserver.BaseRequestHandler):
    def handle(self):
        data, sock = self.request
        sock.sendto(f"{NAME} {self.client_address[0]} ".encode() + data, self.client_address)


def connect(ip, port=80, timeout=20):
    kept["socket"] = socket.create_connection((ip, port), timeout)
    return "open"


def say(text="\n", timeout=20):
    sock, answer = kept["socket"], b""
    sock.settimeout(timeout)
    sock.sendall(text.encode())
    while not answer.endswith(b"\n") and (data := sock.recv(65536)):
        answer += data
    return answer.decode().strip()


def ask(ip, port=80, timeout=20):
    with socket.create_connection((ip, port), timeout) as sock:
        sock.sendall(b"\n")
        return sock.makefile().readline().strip()


def udp(ip, port=80, timeout=20, connected=False, answers=1):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(timeout)
        if connected:
            sock.connect((ip, port))
            sock.send(b"x")
        else:
            sock.sendto(b"x", (ip, port))
        return ", ".join(sock.recv(100).decode() for _ in range(answers))


class Orders(socketserver.StreamRequestHandler):
    def handle(self):
        verb, args, options = json.loads(self.rfile.readline())
        began = time.monotonic()
        try:
            result = {"connect": connect, "say": say, "ask": ask, "udp": udp}[verb](*args, **options)
        except OSError as error:
            result = type(error).__name__
        self.wfile.write(json.dumps([result, time.monotonic() - began]).encode())


orders = Server(("", 9000), Orders)
for server in (socketserver.UDPServer(("", 80), EchoDatagram), Server(("", 80), Echo)):
    threading.Thread(target=server.serve_forever, daemon=True).start()
orders.serve_forever()
