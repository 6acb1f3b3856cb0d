"""The program of the image nginx: HTTP on port 80 of the pod, without configuration files.

It serves /usr/share/nginx/html if a volume or the image has it, or else a page with the pod's name and the path. It
does not start with a configuration file, a start script or an option that the real image would follow.
"""

import mimetypes
import os
import sys
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from urllib.parse import unquote, urlsplit

from nodes.runtime.programs.look_alike import image_path, refuse_arguments, refuse_files, reports_errors
from nodes.runtime.programs.serving import serve

__all__ = ["DOCUMENTS", "Handler", "main"]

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
        root = image_path(self.documents)
        path = unquote(urlsplit(self.path).path)
        if root.is_dir():
            self._file(root.resolve(), path)
        else:
            text = f"{self.greeting}\npod: {os.environ.get('HOSTNAME', '')}\npath: {self.path}\n"
            # The real image has only its front page, so a run must not take any other for the application's answer.
            self._answer(200, text.encode(), "text/plain; charset=utf-8", is_guess=path not in ("/", "/index.html"))

    def do_HEAD(self) -> None:
        self.do_GET()

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length") or "0"
        if length.isdecimal() and len(length) < 7 and "Transfer-Encoding" not in self.headers:
            self.rfile.read(int(length))
        else:  # the rest of the body would be taken for the next request
            self.close_connection = True
        self._answer(405, b"405 Not Allowed\n", "text/plain")

    do_PUT = do_PATCH = do_DELETE = do_POST

    def _file(self, root: Path, path: str) -> None:
        found = root.parent if "\0" in path else (root / path.lstrip("/")).resolve()
        if not found.is_relative_to(root) or not found.exists() or (path.endswith("/") and not found.is_dir()):
            self._answer(404, b"404 Not Found\n", "text/plain")
        elif not found.is_dir():
            self._answer(200, found.read_bytes(), mimetypes.guess_type(found.name)[0] or "application/octet-stream")
        elif not path.endswith("/"):
            url = urlsplit(self.path)
            self.send_response(301)
            self.send_header("Location", url._replace(path=f"{url.path}/").geturl())
            self.send_header("Content-Length", "0")
            self.end_headers()
        elif (found / "index.html").is_file():
            self._file(root, f"{path}index.html")
        else:
            self._without_index(found, path)

    def _without_index(self, folder: Path, path: str) -> None:
        self._answer(403, b"403 Forbidden\n", "text/plain")

    def _answer(self, code: int, body: bytes, type: str, is_guess: bool = False) -> None:
        self.send_response(code)
        if is_guess:
            self.send_header("Capstan-Guess", self.server_version.removesuffix("-capstan"))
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


@reports_errors
def main(argv: list[str]) -> int:
    if "".join("".join(argv[1:]).split()) != "-gdaemonoff;":
        refuse_arguments("nginx", argv[1:])
    refuse_files("nginx", "/etc/nginx", "/docker-entrypoint.d")
    return serve("nginx", 80, Handler)
