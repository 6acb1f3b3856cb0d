"""Finds the absolute paths in a manifest's words that would be the machine's under the runtime `process`.

That runtime has no mount namespace. A volume that is mounted at /data is the link HOME/data, and /data itself is the
machine's, so such a container does not start. /tmp is replaced by a folder of its own. A path that a program computes
or reads from a file is not seen here; Landlock refuses it.
"""

import os
import posixpath
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from cluster.api.service_account import SERVICE_ACCOUNT
from nodes.runtime.interface import ContainerSpec, RuntimeFailure

_VARIABLE = re.compile(r"""\$(?:(\w+)|\{(\w+)\})["']?|\)["']""")
"""A variable of the shell with the quote that may close it, or the end of a quoted command substitution."""
_URL_HOST = re.compile(r"://(?!/)")
_SLASHES = re.compile(r"/(?:\.?/)+")
_BEGINS = r"""(?:(?<![\w.~*})\]])|(?<![^\s"'=])-[A-Za-z])"""
"""An absolute path does not continue another word, except an option of one letter: -o/data."""
_ENDS = r"(?![\w.+@~-])"
_TMP = re.compile(r"""(?<![^\s"'=<>(;|&,])/tmp""" + _ENDS)


def refuse_machine_paths(spec: ContainerSpec, argv: Sequence[str], env: Mapping[str, str]) -> None:
    """Raises RuntimeFailure if the container names one of its mountPaths, or a path below one, and the machine has that
    mountPath too. `argv` and `env` are what manifest and image give the container, without the runtime's own."""
    for mount in spec.mounts:
        path = posixpath.normpath("/" + mount.path.lstrip("/"))
        # Admission mounts SERVICE_ACCOUNT in every container, and it exists on a machine that is itself a pod.
        if path in ("/", SERVICE_ACCOUNT) or not os.path.lexists(path):
            continue
        for place, text in _texts(spec, argv, env):
            if names_path(text, path, env):
                raise RuntimeFailure(
                    "CreateContainerError",
                    f'container "{spec.key.name}" is not started: its {place} names {path}, which exists on this '
                    f'machine, so it would miss the volume "{mount.volume}". Write $HOME{path} '
                    f"in a shell command, or {path[1:]} (relative to HOME, the default working directory)",
                )


def with_own_tmp(text: str, own: Path, kept: Sequence[str]) -> str:
    """Returns the text with the folder `own` in place of /tmp, except in the paths `kept`, which really are there."""
    if shlex.quote(str(own)) != str(own):  # in a script it would become several words
        return text
    return _TMP.sub(lambda found: found[0] if text.startswith(tuple(kept), found.start()) else str(own), text)


def _texts(spec: ContainerSpec, argv: Sequence[str], env: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Each text with the name of its place. A message never quotes the text, which may come from a Secret."""
    for place, words in {"command line": argv, **spec.exec_commands}.items():
        for word in words:
            yield place, word
    for name, value in env.items():
        yield f"variable {name}", value


def names_path(text: str, path: str, env: Mapping[str, str]) -> bool:
    """Whether the text holds the absolute `path`, or a path below it, in whole components."""

    def value(variable: re.Match[str]) -> str:
        # Only the beginning of the path matters. Any other value stands as a plain word, as in $HOME/data.
        found = env.get(variable[1] or variable[2] or "")
        return found if found is not None and path.startswith(found) else "x"

    text = _VARIABLE.sub(value, text.replace("\\ ", " "))
    text = _SLASHES.sub("/", _URL_HOST.sub(":", text))
    return re.search(_BEGINS + re.escape(path) + _ENDS, text) is not None
