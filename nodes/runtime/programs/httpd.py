"""The program of the image httpd: the server of `nginx.py`, with Apache's folder of documents."""

from __future__ import annotations

from nodes.runtime.programs import nginx
from nodes.runtime.programs.serving import serve


class Handler(nginx.Handler):
    server_version = "httpd-capstan"
    documents = "usr/local/apache2/htdocs"
    greeting = "It works!"


def main(argv: list[str]) -> int:
    return serve("httpd", 80, Handler)
