"""The program of the image httpd: the server of `nginx.py`, with Apache's folder of documents."""

from html import escape
from pathlib import Path
from urllib.parse import quote

from nodes.runtime.programs import nginx
from nodes.runtime.programs.look_alike import refuse_arguments, refuse_files, reports_errors
from nodes.runtime.programs.serving import serve


class Handler(nginx.Handler):
    server_version = "httpd-capstan"
    documents = "usr/local/apache2/htdocs"
    greeting = "It works!"

    def _without_index(self, folder: Path, path: str) -> None:
        names = sorted(each.name + "/" * each.is_dir() for each in folder.iterdir() if each.name[0] != ".")
        items = "".join(f'<li><a href="{quote(name, errors="replace")}">{escape(name)}</a></li>\n' for name in names)
        page = f"<h1>Index of {escape(path)}</h1>\n<ul>\n{items}</ul>\n"
        self._answer(200, page.encode(errors="replace"), "text/html; charset=utf-8")


@reports_errors
def main(argv: list[str]) -> int:
    if "".join(argv[1:]) != "-DFOREGROUND":
        refuse_arguments("httpd", argv[1:])
    refuse_files("httpd", "/usr/local/apache2/conf")
    return serve("httpd", 80, Handler)
