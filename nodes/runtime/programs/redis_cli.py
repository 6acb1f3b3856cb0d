"""The command redis-cli [-h HOST] [-p PORT] [-a PASSWORD] [-n DB] [-e] [--raw] [COMMAND...].

Without a command it reads commands from its input. Replies are printed as the real one prints them without a terminal.
"""

import argparse
import os
import shlex
import socket
import sys
from io import BufferedReader
from typing import NoReturn

from nodes.network.ports import local_port
from nodes.runtime.programs.listen_address import pod_ip
from nodes.runtime.programs.look_alike import lacks
from nodes.runtime.programs.redis import encode


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(1, f"redis-cli: {message}. {lacks('redis', 'this command line')}\n")


def main(argv: list[str]) -> int:
    parser = _Parser("redis-cli", add_help=False, allow_abbrev=False)
    parser.add_argument("-h", dest="host", default=pod_ip())
    parser.add_argument("-p", dest="port", type=int, default=6379)
    parser.add_argument("-a", "--pass", dest="password", default=os.environ.get("REDISCLI_AUTH"))
    parser.add_argument("-n", dest="database")
    parser.add_argument("-e", dest="strict", action="store_true")
    parser.add_argument("--raw", "--no-auth-warning", action="store_true")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    given = parser.parse_args(argv[1:])
    try:
        with socket.create_connection((given.host, local_port(given.port))) as sock, sock.makefile("rb") as replies:

            def ask(words: list[str]) -> tuple[bool, bytes]:
                """Sends a command. Returns whether the reply is an error, and its text."""
                sock.sendall(encode([os.fsencode(word) for word in words]))
                return replies.peek(1).startswith(b"-"), _reply(replies)

            for name, value in (("AUTH", given.password), ("SELECT", given.database)):
                failed, text = ask([name, value]) if value else (False, b"")
                if failed:
                    print(f"{name} failed: {text.decode(errors='replace')}", file=sys.stderr)
                    if name == "SELECT":  # the command would act on another database
                        return 1
            for words in [given.command] if given.command else filter(None, map(shlex.split, sys.stdin)):
                if words[0].lower() in ("quit", "exit"):
                    break
                failed, text = ask(words)
                stream = sys.stderr if failed and given.strict else sys.stdout
                stream.buffer.write(text + b"\n")
                stream.flush()
                if failed and given.strict:
                    return 1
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
