"""The built-in images, by the last part of their name, and the tags that count as existing."""

import re
from collections.abc import Mapping
from dataclasses import dataclass

from nodes.images.reference import Reference

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_VARIANT = (
    r"(?:latest|stable|mainline|alpine(?:3\.\d\d?)?|slim|perl|musl|glibc|uclibc|bullseye|bookworm|trixie|jammy|noble)"
)
_TAG = re.compile(rf"(?:v?(\d+(?:\.\d+){{0,2}})|{_VARIANT})(?:-{_VARIANT})*", re.ASCII)
_ADDONS = ("kube_dns", "kube_ingress")
LAST_PART = 99
"""The highest number in a part of a version that the range of an image leaves open."""


@dataclass(frozen=True, slots=True)
class BuiltinImage:
    """An image that needs no download, because a small program of Capstan or the machine's shell stands for it.

    `program`: a module of nodes/runtime/programs; "": the machine's shell. `oldest`, `newest`: its versions.
    `owns`: the paths of its configuration and data. A container must not see what the machine has there.
    """

    program: str
    port: int
    oldest: str
    newest: str
    about: str
    owns: tuple[str, ...] = ()

    @property
    def is_imitation(self) -> bool:
        """Whether its program plays the server of another project."""
        return bool(self.port) and self.program not in _ADDONS

    def has_tag(self, tag: str) -> bool:
        match = _TAG.fullmatch(tag)
        if match is None or match[1] is None:
            return match is not None
        version, oldest, newest = (tuple(map(int, text.split("."))) for text in (match[1], self.oldest, self.newest))
        return oldest[: len(version)] <= version and version[: len(newest)] <= newest and max(version) <= LAST_PART


_SHELL = "the shell and commands of this machine"
_INIT_SCRIPTS = "/docker-entrypoint-initdb.d"
_NGINX = ("/etc/nginx", "/usr/share/nginx", "/docker-entrypoint.d")
_REDIS = ("/data",)
_MYSQL = ("/var/lib/mysql", "/etc/mysql", "/etc/my.cnf", "/etc/my.cnf.d", _INIT_SCRIPTS)
_POSTGRES = ("/var/lib/postgresql", _INIT_SCRIPTS)
CATALOGUE: Mapping[str, BuiltinImage] = {
    "nginx": BuiltinImage("nginx", 80, "1.7", "1.31", "serves /usr/share/nginx/html", _NGINX),
    "httpd": BuiltinImage("httpd", 80, "2.2", "2.4", "serves /usr/local/apache2/htdocs", ("/usr/local/apache2",)),
    "whoami": BuiltinImage("webapp", 80, "1", "3", "shows which pod answers; /burn?ms=N, /metrics"),
    "hpa-example": BuiltinImage("webapp", 80, "1", "3", "whoami, with 50 ms of CPU for each page"),
    "redis": BuiltinImage("redis", 6379, "3", "8", "strings, counters and expiry; /data", _REDIS),
    "valkey": BuiltinImage("redis", 6379, "7", "9", "as redis", _REDIS),
    "mysql": BuiltinImage("mysql", 3306, "5.5", "9", "MySQL's protocol, SQLite's SQL; /var/lib/mysql", _MYSQL),
    "mariadb": BuiltinImage("mysql", 3306, "10", "12", "as mysql", _MYSQL),
    "postgres": BuiltinImage(
        "postgres", 5432, "9", "18", "PostgreSQL's protocol, SQLite's SQL; /var/lib/postgresql/data", _POSTGRES
    ),
    "kube-dns": BuiltinImage("kube_dns", 53, "1", "1", "the name server of the cluster"),
    "kube-ingress": BuiltinImage("kube_ingress", 80, "1", "1", "the controller for Ingresses and Gateways"),
    "hello-world": BuiltinImage("hello", 0, "1", "1", "prints a greeting and ends"),
    "busybox": BuiltinImage("", 0, "1.24", "1.38", _SHELL),
    "alpine": BuiltinImage("", 0, "3.1", "3.24", _SHELL),
    "debian": BuiltinImage("", 0, "8", "13", _SHELL),
    "ubuntu": BuiltinImage("", 0, "14.04", "26.10", _SHELL),
    "bash": BuiltinImage("", 0, "3", "5", _SHELL),
    "python": BuiltinImage("", 0, "3.4", "3.15", _SHELL),
}


def why_missing(reference: Reference) -> str:
    """ "" if the catalogue has the image."""
    image = CATALOGUE.get(reference.name)
    if image is None:
        return f"{reference}: repository does not exist"
    if not image.has_tag(reference.tag):
        return f"{reference}: not found (the versions of {reference.name} are {image.oldest} to {image.newest})"
    return ""
