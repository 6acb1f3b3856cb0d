"""When the program of a built-in image (nodes/runtime/programs) starts, and what it answers on which port."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from nodes.container_model.commands import known
from nodes.container_model.manifest import Handler, Manifest, overlaps
from nodes.container_model.syntax import NotFollowedError
from nodes.images.catalogue import CATALOGUE
from nodes.images.entry_point import EntryPoint

_OPTIONS = {
    "nginx": r"(?:-g daemon off;)?",
    "httpd": r"(?:-D ?FOREGROUND)?",
    "webapp": r"(?:--?port[= ](?P<port>\S+) ?|--?name[= ]\S+ ?)*",
    "redis": r"(?:--port (?P<port>\S+) ?|--requirepass [^\s-]\S* ?|--appendonly (?:yes|no) ?|--protected-mode no ?)*",
    "mysql": r"(?:--port=(?P<port>\S+))?",
    "postgres": "",
}
"""The arguments with which each program is known to start."""
_PORT_VARIABLES = {"webapp": "WHOAMI_PORT_NUMBER", "mysql": "MYSQL_TCP_PORT", "postgres": "PGPORT"}
_DOCUMENTS = {"nginx": "/usr/share/nginx/html", "httpd": "/usr/local/apache2/htdocs"}
_DATA = {"redis": "/data", "mysql": "/var/lib/mysql", "postgres": "/var/lib/postgresql"}
_ACCOUNTS = {
    "postgres": ("POSTGRES_", "PASSWORD|HOST_AUTH_METHOD", "USER|DB"),
    "mysql": (
        "(?:MYSQL|MARIADB)_",
        "ROOT_PASSWORD|RANDOM_ROOT_PASSWORD|ALLOW_EMPTY_(?:ROOT_)?PASSWORD",
        "USER|PASSWORD|DATABASE|TCP_PORT",
    ),
}
"""The variables of each database: their prefix, those of which a new database needs one, and the others that it
takes."""


@dataclass(frozen=True, slots=True)
class Server:
    """A program that listens on `port`. `has_files` says that it serves the files of a volume."""

    program: str
    port: int
    has_files: bool = False

    def answers(self, probe: Handler) -> bool | None:
        """Returns whether a probe succeeds, or None if that depends on what the simulator does not know."""
        if probe.port != self.port:
            return False
        if probe.kind == "tcpSocket":
            return True
        if probe.kind != "httpGet" or probe.tls or self.program in _DATA:
            return False
        is_plain = re.fullmatch(r"[\w./-]*" if self.program == "webapp" else r"[!-~]*", probe.path, re.ASCII)
        return True if is_plain and not self.has_files else None


def server_of(entry: EntryPoint, manifest: Manifest) -> Server | None:
    """Returns None for a database that refuses to start without a password. Raises NotFollowedError."""
    image, env = CATALOGUE[entry.image], manifest.variables
    program = image.program
    if program not in _OPTIONS:
        raise NotFollowedError(f"the program of {entry.image}")
    line = " ".join(entry.argv[1:])
    if len(line) > 1000 or not (options := re.fullmatch(_OPTIONS[program], line)):
        raise NotFollowedError(f"these arguments of {entry.image}")
    files = _DOCUMENTS.get(program) or _DATA.get(program, "")
    for path in manifest.mounts:
        if not f"{path}/".startswith(f"{files}/"):
            raise NotFollowedError(f"what {entry.image} makes of the files in {path}")
    has_volume = any(overlaps(path, files) for path in manifest.mounts)
    if program in _DATA and manifest.read_only:
        raise NotFollowedError(f"whether {entry.image} starts with readOnlyRootFilesystem")
    if program in _ACCOUNTS and not _has_password(program, env):
        if has_volume or "PGDATA" in env:
            raise NotFollowedError(f"whether a database is on the volume, as {entry.image} needs without a password")
        return None
    given = (options.groupdict().get("port"), env.get(_PORT_VARIABLES.get(program, "")))
    moved = env.get("CAPSTAN_LISTEN_PORT")
    return Server(program, _port((*given, moved) if program == "redis" else (moved, *given), image.port), has_volume)


def _has_password(program: str, env: Mapping[str, str]) -> bool:
    prefix, passwords, others = _ACCOUNTS[program]
    given = {name: value for name, value in env.items() if value and re.match(prefix, name)}
    for name, value in given.items():
        is_unusual = (name.endswith("_METHOD") and value != "trust") or (program == "mysql" and value == "root")
        if not re.fullmatch(f"{prefix}(?:{passwords}|{others})", name) or (is_unusual and "PASSWORD" not in name):
            raise NotFollowedError(f"what {program} makes of the variable {name}")
    return any(re.fullmatch(f"{prefix}(?:{passwords})", name) for name in given)


def _port(choices: Sequence[str | None], usual: int) -> int:
    (text,) = known([next(filter(None, choices), str(usual))], "a port")
    if not (re.fullmatch(r"[0-9]{1,5}", text) and 0 < int(text) < 65536):
        raise NotFollowedError("a port that is no number from 1 to 65535")
    return int(text)
