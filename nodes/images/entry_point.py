"""Chooses what runs in a container whose image the node does not have. Real and simulated runtimes both follow it."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from nodes.images.catalogue import CATALOGUE

SERVER_COMMANDS = {"nginx": "nginx", "httpd-foreground": "httpd", "redis-server": "redis", "valkey-server": "valkey"}
"""Commands for which the program of a built-in image runs, with that image."""
_IN_ITS_IMAGE = {
    "postgres": ("postgres",),
    "mysql": ("mysqld",),
    "mariadb": ("mariadbd", "mysqld"),
    "httpd": ("httpd",),
}
"""Further commands for which a built-in program runs, but only in its own image."""
_OWN_ARGUMENTS = ("whoami", "hpa-example", "kube-dns", "kube-ingress")
"""Built-in images whose arguments are never a command."""
_OFFICIAL = re.compile(r"(?:[^/]*[.:][^/]*/|localhost/)*(?:(?:docker/)?library/|traefik/|valkey/|capstan/)?[^/]+")
"""A built-in image stands for the official one of its name. Another vendor's has other variables, paths and ports."""
_OF_ANOTHER_REGISTRY = re.compile(
    r"(?!(?:[\w-]+\.)?docker\.io/|registry\.k8s\.io/)(?:[^/]*[.:][^/]*/|localhost/)+[^/]+"
)


@dataclass(frozen=True, slots=True)
class EntryPoint:
    """What runs with the words `argv`: the program of the built-in image `image`, a command, or a placeholder."""

    kind: Literal["built-in", "command", "placeholder"]
    argv: tuple[str, ...]
    image: str = ""


def short_name(image: str) -> str:
    """Returns "nginx" for "registry:5000/team/nginx:1.25@sha256:..."."""
    return image.partition("@")[0].rpartition("/")[2].partition(":")[0]


def is_absent(image: str) -> bool:
    """Returns whether no built-in image stands for an image that the node does not have."""
    return short_name(image) not in CATALOGUE or not _OFFICIAL.fullmatch(image)


def may_be_own(image: str) -> bool:
    """Returns whether an image with a built-in name, such as example.com/nginx, may be no copy of the official one."""
    return not is_absent(image) and _OF_ANOTHER_REGISTRY.fullmatch(image) is not None


def entry_point(image: str, command: Sequence[str], args: Sequence[str]) -> EntryPoint:
    """As in Kubernetes, `command` replaces the image's entry point, and `args` its arguments."""
    name = short_name(image)
    line = (*command, *args)
    word = line[0].rpartition("/")[2] if line else ""
    has_program = name in CATALOGUE and bool(CATALOGUE[name].program)
    if word in SERVER_COMMANDS and (command or has_program):
        return EntryPoint("built-in", line, SERVER_COMMANDS[word])
    if word in _IN_ITS_IMAGE.get(name, ()):
        return EntryPoint("built-in", line, name)
    # As in the real images, a first argument that is neither an option nor a configuration file is a command.
    is_command = bool(word) and not line[0].startswith("-") and not word.endswith(".conf")
    if command or (is_command and has_program and name not in _OWN_ARGUMENTS):
        return EntryPoint("command", line)
    if has_program:
        return EntryPoint("built-in", (name, *args), name)
    if name in CATALOGUE:
        return EntryPoint("command", tuple(args) or ("/bin/sh",))
    return EntryPoint("placeholder", (image, *args))
