"""The command redis-cli [-h HOST] [-p PORT] [COMMAND...]. Without a command it reads commands from its input."""

from __future__ import annotations

import argparse
import os
import shlex
import socket
import sys
from io import BufferedReader

from nodes.network.ports import local_port
from nodes.runtime.programs.listen_address import pod_ip
from nodes.runtime.programs.redis import encode


def main(argv: list[str]) -> int:
    parser = argparse.ArgumentParser("redis-cli", add_help=False)
    parser.add_argument("-h", dest="host", default=pod_ip())
    parser.add_argument("-p", dest="port", type=int, default=6379)
    parser.add_argument("command", nargs=argparse.REMAINDER)
    given = parser.parse_args(argv[1:])
    try:
        with socket.create_connection((given.host, local_port(given.port))) as sock, sock.makefile("rb") as replies:
            for words in [given.command] if given.command else filter(None, map(shlex.split, sys.stdin)):
                if words[0].lower() in ("quit", "exit"):
                    break
                sock.sendall(encode([os.fsencode(word) for word in words]))
                print(_reply(replies).decode(errors="replace"), flush=True)
    except (OSError, ValueError, OverflowError) as error:
        print(f"redis-cli: {given.host}:{given.port}: {error}", file=sys.stderr)
        return 1
    return 0


def _reply(stream: BufferedReader) -> bytes:
    line = stream.readline().rstrip(b"\r\n")
    if not line:
        raise ConnectionError("the server has closed the connection")
    if line.startswith(b"*"):
        return b"\n".join(_reply(stream) for _ in range(int(line[1:])))
    if line.startswith(b"$"):
        return b"" if line == b"$-1" else stream.read(int(line[1:]) + 2)[:-2]
    return line[1:]
