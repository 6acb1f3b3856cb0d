"""Finds the login for a registry where `docker login` has left it, or in the Secrets that a pod names."""

from __future__ import annotations

import base64
import os
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from cluster._containers.images.oci import document, member
from cluster._containers.images.streams import BadImage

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


def login_for(host: str, secrets: Sequence[bytes] = ()) -> Login | None:
    """Returns the login for a registry, if there is one. `secrets` have the form of Docker's file and are tried before
    it, but cannot name a helper. Raises BadImage."""
    for secret in secrets:
        found = document(secret, "an imagePullSecret", dict)
        if login := _stored(member(found, "auths", dict) or found, host):
            return login
    file = Path(os.environ.get("DOCKER_CONFIG") or Path.home() / ".docker") / "config.json"
    try:
        config = document(file.read_bytes(), "it", dict)
        helpers = {_host_of(key): str(name) for key, name in member(config, "credHelpers", dict).items()}
        helper = helpers.get(host) or member(config, "credsStore", str)
        return (_from_helper(helper, host) if helper else None) or _stored(member(config, "auths", dict), host)
    except (FileNotFoundError, PermissionError):
        return None
    except BadImage as error:
        raise BadImage(f"{file}: {error}", error.remedy or "mend that file") from None


def _host_of(key: str) -> str:
    host = key.rpartition("://")[2].partition("/")[0]
    return "docker.io" if host in _HUB_NAMES else host


def _stored(auths: dict[str, Any], host: str) -> Login | None:
    for entry in (entry for key, entry in auths.items() if _host_of(key) == host):
        if token := member(entry, "identitytoken", str):
            return Login("", token)
        try:
            user, _, password = base64.b64decode(member(entry, "auth", str)).decode().partition(":")
        except ValueError:
            raise BadImage(f"the login for {host} is not base64") from None
        if user := user or member(entry, "username", str):
            return Login(user, password or member(entry, "password", str))
    return None


def _from_helper(name: str, host: str) -> Login | None:
    """Asks a credential helper. Returns None if it is missing or knows no login, so that public images can still be
    pulled."""
    key = _HUB_KEY if host == "docker.io" else host
    try:
        command = [f"docker-credential-{name}", "get"]
        done = subprocess.run(command, input=key.encode(), capture_output=True, timeout=HELPER_SECONDS, check=True)
    except (OSError, subprocess.SubprocessError):
        return None
    answer = document(done.stdout, f"the answer of {command[0]}", dict)
    user, secret = member(answer, "Username", str), member(answer, "Secret", str)
    return Login("" if user == "<token>" else user, secret) if secret else None
