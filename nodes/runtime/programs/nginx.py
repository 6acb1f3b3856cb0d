"""The program of the image nginx: HTTP on port 80 of the pod, without configuration files.

It serves $HOME/usr/share/nginx/html if a volume or the image has it, or else a page with the pod's name and the path.
"""

from __future__ import annotations

import mimetypes
import os
import sys
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from urllib.parse import unquote, urlsplit

from nodes.runtime.programs.serving import Server, serve

__all__ = ["DOCUMENTS", "Handler", "Server", "main"]

DOCUMENTS = "usr/share/nginx/html"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server_version = "nginx-capstan"
    sys_version = ""
    timeout = 60
    disable_nagle_algorithm = True
    documents = DOCUMENTS
    greeting = "Welcome to nginx!"

    def do_GET(self) -> None:
        root = Path(os.environ.get("HOME", ".")) / self.documents
        path = unquote(urlsplit(self.path).path)
        if root.is_dir():
            self._file(root.resolve(), path)
        else:
            text = f"{self.greeting}\npod: {os.environ.get('HOSTNAME', '')}\npath: {self.path}\n"
            self._answer(200, text.encode(), "text/plain; charset=utf-8")

    def do_HEAD(self) -> None:
        self.do_GET()

    def do_POST(self) -> None:
        self.rfile.read(min(int(self.headers.get("Content-Length") or 0), 1 << 20))
        self._answer(405, b"405 Not Allowed\n", "text/plain")

    def _file(self, root: Path, path: str) -> None:
        found = (root / path.lstrip("/")).resolve()
        if found.is_dir():
            found = found / "index.html"
        if not found.is_relative_to(root) or not found.is_file():
            self._answer(404, b"404 Not Found\n", "text/plain")
            return
        self._answer(200, found.read_bytes(), mimetypes.guess_type(found.name)[0] or "application/octet-stream")

    def _answer(self, code: int, body: bytes, type: str) -> None:
        self.send_response(code)
        self.send_header("Content-Type", type)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        sys.stdout.write(f"{self.address_string()} - - [{self.log_date_time_string()}] {format % args}\n")
        sys.stdout.flush()

    def address_string(self) -> str:
        return str(self.client_address[0])


def main(argv: list[str]) -> int:
    return serve("nginx", 80, Handler)
