"""The client and the server of `bench traffic`, run as programs: `serve [IP]`, `sendmsg` and
`load IP PORT CONNECTIONS SECONDS`.

A request and its answer are 100 bytes each, on connections that stay open; with 0 connections each opens its own.
"""

import json
import select
import socket
import sys
import time

PORT = 8080
MESSAGE = bytes(100)


def serve(ip: str = "") -> None:
    listener, poll = socket.create_server((ip, PORT), backlog=2048), select.epoll()
    poll.register(listener, select.EPOLLIN)
    clients: dict[int, socket.socket] = {}
    while True:
        for fd, _ in poll.poll():
            if fd not in clients:
                client = listener.accept()[0]
                clients[client.fileno()] = client
                poll.register(client, select.EPOLLIN)
                continue
            try:
                sent = clients[fd].send(clients[fd].recv(4096))
            except OSError:
                sent = 0
            if not sent:
                clients.pop(fd).close()


def load(address: tuple[str, int], connections: int, seconds: float) -> list[float]:
    """The seconds of each request."""
    poll, latencies, sent = select.epoll(), [], {}
    sockets = {sock.fileno(): sock for sock in (socket.create_connection(address) for _ in range(connections))}
    end = time.monotonic() + seconds
    while not connections and (began := time.monotonic()) < end:
        with socket.create_connection(address) as sock:
            sock.send(MESSAGE)
            sock.recv(4096)
        latencies.append(time.monotonic() - began)
    for fd, sock in sockets.items():
        poll.register(fd, select.EPOLLIN)
        sent[fd] = time.monotonic()
        sock.send(MESSAGE)
    while time.monotonic() < end or not latencies:
        for fd, _ in poll.poll(1):
            if sockets[fd].recv(4096) != MESSAGE:
                raise ConnectionError("a wrong answer")
            now = time.monotonic()
            latencies.append(now - sent[fd])
            sent[fd] = now
            sockets[fd].send(MESSAGE)
    return latencies


def sendmsg_seconds(calls: int = 20_000) -> float:
    """Returns the mean time of one `sendmsg` and the `recv` of its byte."""
    one, other = socket.socketpair()
    began = time.monotonic()
    for _ in range(calls):
        one.sendmsg([b"."])
        other.recv(1)
    return (time.monotonic() - began) / calls


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        serve(*sys.argv[2:])
    if sys.argv[1] == "sendmsg":
        print(sendmsg_seconds())
        sys.exit()
    measured = sorted(load((sys.argv[2], int(sys.argv[3])), int(sys.argv[4]), float(sys.argv[5])))
    print(json.dumps({"requests": len(measured), "sample": measured[:: len(measured) // 1000 + 1]}))
