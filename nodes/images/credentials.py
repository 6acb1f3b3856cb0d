"""Finds the logins for a registry where `docker login` has left one, or in the Secrets that a pod names."""

import base64
import os
import subprocess
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from functools import cached_property
from pathlib import Path
from typing import Any

from nodes.images.answers import one_line
from nodes.images.oci import document, member
from nodes.images.streams import BadImage

HELPER_SECONDS = 30
_HUB_NAMES = ("index.docker.io", "registry-1.docker.io")
_HUB_KEY = "https://index.docker.io/v1/"


@dataclass(frozen=True, slots=True)
class Login:
    """A user with a password. Without a user, `secret` is a token that the registry exchanges for others."""

    user: str
    secret: str = field(repr=False)

    def header(self) -> str:
        return "Basic " + base64.b64encode(f"{self.user}:{self.secret}".encode()).decode()


def secret_logins(host: str, path: str, secrets: Sequence[bytes]) -> list[Login]:
    """Returns the logins of a pod's pull secrets that a kubelet tries for a repository, in order: longer keys before
    their prefixes, names before wildcards, and then as the pod lists them. Raises BadImage."""
    entries: dict[str, list[Any]] = {}
    for secret in secrets:
        found = document(secret, "an imagePullSecret", dict)
        for key, entry in (member(found, "auths", dict) or found).items():
            entries.setdefault(_pattern_of(key), []).append(entry)
    patterns = [each for each in sorted(entries, reverse=True) if _matches(each, host, path)]
    if host == "docker.io" and not patterns:
        patterns = [_pattern_of(_HUB_KEY)]
    logins = (_login_of(entry, host) for pattern in patterns for entry in entries.get(pattern, ()))
    return list(dict.fromkeys(filter(None, logins)))


def _pattern_of(key: str) -> str:
    """Returns a secret's key without a scheme, and without the version of the protocol."""
    host, _, path = key.removeprefix("https://").removeprefix("http://").partition("/")
    path = path[3:] if path.startswith(("v1/", "v2/")) else path
    return f"{host}/{path}" if path else host


def _matches(pattern: str, host: str, path: str) -> bool:
    """A wildcard stays within one label of the name. The port must be equal, and the pattern's path a prefix."""
    server, _, prefix = pattern.partition("/")
    (globs, _, wanted_port), (name, _, port) = server.partition(":"), host.partition(":")
    if wanted_port != port or globs.count(".") != name.count(".") or not path.startswith(prefix):
        return False
    return all(map(fnmatchcase, name.split("."), globs.split("."), strict=False))


class DockerLogin:
    """What `docker login` has left for a repository. It is read only when it is needed, since a helper may prompt."""

    def __init__(self, host: str, path: str) -> None:
        self._host, self._path = host, path
        self.helper_failure = ""

    @cached_property
    def login(self) -> Login | None:
        """Raises BadImage if Docker's file is damaged."""
        host, file = self._host, Path(os.environ.get("DOCKER_CONFIG") or Path.home() / ".docker") / "config.json"
        try:
            config = document(file.read_bytes(), "it", dict)
            helpers = {_host_of(key): str(name) for key, name in member(config, "credHelpers", dict).items()}
            helper = helpers.get(host) or member(config, "credsStore", str)
            auths = member(config, "auths", dict)
            stored = (_login_of(auths[key], host) for key in self._matching(auths))
            return (self._from_helper(helper) if helper else None) or next(filter(None, stored), None)
        except FileNotFoundError, PermissionError:
            return None
        except BadImage as error:
            raise BadImage(f"{file}: {error}", error.remedy or "mend that file") from None

    def _matching(self, keys: Iterable[str]) -> list[str]:
        """Returns the keys that cover the repository, the longest path first, as podman and skopeo choose them."""
        lengths = {}
        for key in keys:
            if _host_of(key) != self._host:
                continue
            prefix = key.rpartition("://")[2].partition("/")[2].strip("/")
            if f"{self._path}/".startswith(f"{prefix}/"):
                lengths[key] = len(prefix)
            elif prefix in ("", "v1", "v2") or "://" in key:  # Docker's older keys are the address of the whole API
                lengths[key] = 0
        return sorted(lengths, key=lambda key: -lengths[key])

    def _from_helper(self, name: str) -> Login | None:
        """Asks a credential helper. Returns None if that fails, so that public images can still be pulled."""
        program, key = f"docker-credential-{name}", _HUB_KEY if self._host == "docker.io" else self._host
        try:
            done = subprocess.run(
                [program, "get"], input=key.encode(), capture_output=True, timeout=HELPER_SECONDS, check=True
            )
        except subprocess.CalledProcessError as error:
            # The protocol has errors on standard output. JSON there would be a login, which must not be shown.
            said = one_line((error.stdout.partition(b"{")[0] + b" " + error.stderr).decode(errors="replace"))
            self.helper_failure = f"{program} has failed: {said or f'exit status {error.returncode}'}"
            return None
        except (OSError, subprocess.TimeoutExpired) as error:
            why = error.strerror if isinstance(error, OSError) else f"no answer in {HELPER_SECONDS} s"
            self.helper_failure = f"{program} has failed: {why}"
            return None
        answer = document(done.stdout, f"the answer of {program}", dict)
        user, secret = member(answer, "Username", str), member(answer, "Secret", str)
        return Login("" if user == "<token>" else user, secret) if secret else None


def _host_of(key: str) -> str:
    host = key.rpartition("://")[2].partition("/")[0]
    return "docker.io" if host in _HUB_NAMES else host


def _login_of(entry: Any, host: str) -> Login | None:
    if token := member(entry, "identitytoken", str):
        return Login("", token)
    try:
        user, _, password = base64.b64decode(member(entry, "auth", str)).decode().partition(":")
    except ValueError:
        raise BadImage(f"the login for {host} is not base64") from None
    user = user or member(entry, "username", str)
    return Login(user, password or member(entry, "password", str)) if user else None
