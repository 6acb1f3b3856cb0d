"""An ordinary program for pods: it serves port 80 of all addresses, and opens connections when a test says so."""

import ctypes
import json
import os
import socket
import socketserver
import struct
import threading
import time
from contextlib import suppress

NAME = os.environ["HOSTNAME"]
kept = {}
clients = []


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    request_queue_size = 128


class Echo(socketserver.StreamRequestHandler):
    def handle(self):
        clients.append(self.client_address)
        with suppress(OSError):
            for line in self.rfile:
                self.wfile.write(f"{NAME} {self.client_address[0]} ".encode() + line)
                if line == b"bye\n":
                    return


class EchoDatagram(socketserver.BaseRequestHandler):
    def handle(self):
        data, sock = self.request
        clients.append(self.client_address)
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


def udp(ip, port=80, timeout=20, connected=False, answers=1, text="x"):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(timeout)
        if connected:
            sock.connect((ip, port))
            sock.send(text.encode())
        else:
            sock.sendto(text.encode(), (ip, port))
        return ", ".join(sock.recv(100).decode() for _ in range(answers))


def lookup(ip, name):
    """Returns the code of the answer to a DNS query for a name of one label, or None if the query was echoed."""
    query = struct.pack("!6HB", 7, 0x100, 1, 0, 0, 0, len(name)) + name.encode() + struct.pack("!BHH", 0, 1, 1)
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(20)
        sock.sendto(query, (ip, 53))
        answer = sock.recv(512)
    return None if answer.endswith(b" " + query) else answer[3] & 15


def batch(how, ip, port=80, timeout=20):
    """Sends two datagrams from a socket that is not connected, and returns the answers."""
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(timeout)
        name = ctypes.create_string_buffer(struct.pack("=H", sock.family) + port.to_bytes(2) + socket.inet_aton(ip), 16)
        libc, at = ctypes.CDLL(None), ctypes.addressof
        if how == "sendmsg":
            assert [sock.sendmsg([b"x", b"y"], [], 0, (ip, port)) for _ in "12"] == [2, 2]
        elif how == "sendmmsg":
            data = ctypes.create_string_buffer(b"xy")
            vector = ctypes.create_string_buffer(struct.pack("QQ", at(data), 2))
            headers = ctypes.create_string_buffer(struct.pack("8Q", at(name), 16, at(vector), 1, 0, 0, 0, 0) * 2)
            assert libc.sendmmsg(sock.fileno(), headers, 2, 0) == 2
            assert headers.raw[56] == headers.raw[120] == 2
        else:  # as musl's resolver, which takes answers only from the address that it has passed
            assert [libc.sendto(sock.fileno(), b"xy", 2, int(socket.MSG_NOSIGNAL), name, 16) for _ in "12"] == [2, 2]
            source = sock.recvfrom(100, socket.MSG_PEEK)[1]
            if source != (socket.inet_ntoa(name.raw[4:8]), int.from_bytes(name.raw[2:4])):
                return f"from {source}"
        return [sock.recv(100).decode() for _ in "12"]


def evaluate(code):
    """Runs lines of Python, and returns the value of the last."""
    *before, last = code.strip().splitlines()
    exec("\n".join(before), globals())
    return eval(last)


def ping(ip, timeout=20):
    with socket.socket(type=socket.SOCK_DGRAM, proto=socket.IPPROTO_ICMP) as sock:
        sock.settimeout(timeout)
        sock.sendto(struct.pack("!B5xH", 8, 1) + b"echo", (ip, 0))
        answer, (sender, _) = sock.recvfrom(99)
        return f"{answer[8:].decode()} from {sender}"


class Orders(socketserver.StreamRequestHandler):
    def handle(self):
        verb, args, options = json.loads(self.rfile.readline())
        began = time.monotonic()
        try:
            result = globals()[verb](*args, **options)
        except OSError as error:
            result = type(error).__name__
        self.wfile.write(json.dumps([result, time.monotonic() - began]).encode())


socketserver.UDPServer.max_packet_size = 1 << 16
local = Server(("127.0.0.1", 9001), Echo)
orders = Server(("", 9000), Orders)
for server in (socketserver.UDPServer(("", 80), EchoDatagram), Server(("", 80), Echo), local):
    threading.Thread(target=server.serve_forever, daemon=True).start()
orders.serve_forever()
