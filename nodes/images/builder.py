"""Carries out a Dockerfile on a built-in base: it copies files and describes the program, and nothing is run."""

import posixpath
import re
import shlex
import shutil
from collections.abc import Callable, Mapping
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.units import parse_duration
from nodes.images.catalogue import CATALOGUE, PATH, why_missing
from nodes.images.damage import require_whole
from nodes.images.dockerfile import MAX_TEXT, json_words, read_text
from nodes.images.reference import Reference
from nodes.images.registry import ImageConfig, Registry

START_LABEL = "capstan.start"
MAX_BYTES, MAX_FILES = 100_000_000, 10_000
"""Of an image: each container gets a copy."""
WITHOUT_EFFECT = ("USER", "VOLUME", "HEALTHCHECK", "MAINTAINER")
_VARIABLE = re.compile(r"\$(?:(\w+)|\{(\w+)(?::-([^{}]*))?\})")


class Builder:
    def __init__(self, registry: Registry, context: Path, files: Path, args: Mapping[str, str]) -> None:
        self.config = ImageConfig()
        self._registry = registry
        self.context = context
        self._files = files
        self.given = args
        self.args = {"PATH": PATH}
        self._own_cmd = False
        self._why_built_in = ""
        self._count = self._bytes = 0
        ignore = context / ".dockerignore"
        self._ignored = [line.strip() for line in read_text(ignore).splitlines()] if ignore.exists() else []

    def begins_real_image(self, text: str) -> bool:
        """Returns whether this FROM is the first, and names a real image."""
        names = [word for word in self._words(text) if not word.startswith("--")]
        if names[:1] == ["scratch"] and not self.config.base:
            from cluster.proc.sandbox import support

            return not support.unavailable()  # without namespaces an image can only stand on the machine's files
        found = self._registry.find(Reference.parse(names[0])) if names and not self.config.base else None
        return found is not None and bool(found.config.layers)

    def _steps(self) -> dict[str, Callable[[str], None]]:
        return {
            "FROM": self._from,
            "ARG": self._arg,
            "COPY": self._copy,
            "ENV": self._env,
            "WORKDIR": self._workdir,
            "EXPOSE": self._expose,
            "LABEL": self._label,
            "ENTRYPOINT": self._entrypoint,
            "CMD": self._cmd,
        }

    def carry_out(self, word: str, rest: str) -> None:
        steps = self._steps()
        if word == "RUN":
            remedy = "`image pull` or `image load` the image of FROM first"
            raise UsageError(f"it would change this machine, not the image{self._why_built_in}", remedy=remedy)
        if word in WITHOUT_EFFECT:
            return
        if word not in steps:
            raise UsageError("not supported", remedy=f"one of {', '.join(steps)}")
        if not rest:
            raise UsageError("its arguments are missing")
        if not self.config.base and word not in ("FROM", "ARG"):
            raise UsageError("there is no image yet", remedy="begin with FROM")
        steps[word](rest)

    def _words(self, text: str) -> list[str]:
        values = {**self.args, **self.config.env}
        left = MAX_TEXT

        def value(match: re.Match[str]) -> str:
            nonlocal left
            found = values.get(match[1] or match[2]) or match[3] or ""
            left -= len(found)
            if left < 0:
                raise UsageError(f"its variables have more than {MAX_TEXT} characters")
            return found

        # A zero byte stands in for each $ that is quoted.
        quoted = re.sub(r"""("(?:[^"\\]|\\.)*")|'[^']*'""", lambda m: m[1] or m[0].replace("$", "\0"), text)
        words = json_words(text) or shlex.split(quoted.replace("\\$", "\0"))
        for word in words:
            if other := re.search(r"\$\{[^}]*\}?", _VARIABLE.sub("", word)):
                raise UsageError(f"{other[0]} is not supported", remedy="$NAME, ${NAME} or ${NAME:-default}")
        return [_VARIABLE.sub(value, word).replace("\0", "$") for word in words]

    def _pairs(self, text: str) -> dict[str, str]:
        words = self._words(text)
        if "=" not in words[0] and len(words) > 1:
            return {words[0]: " ".join(words[1:])}
        if not all(word.find("=") > 0 for word in words):
            raise UsageError("a name or a value is missing", remedy="NAME=VALUE")
        return dict(word.split("=", 1) for word in words)

    def _from(self, text: str) -> None:
        if self.config.base:
            raise UsageError("several stages need real images", remedy="`image pull` or `image load` those of FROM")
        reference = Reference.parse(self._words(text)[0])
        if own := self._registry.find(reference):
            require_whole(self._registry, reference, own)
            shutil.copytree(own.files, self._files, dirs_exist_ok=True)
            self.config, self._bytes = own.config, own.config.size
            self._why_built_in = f": {reference} was built on the built-in image {own.config.base}"
        elif reference.repository == "scratch":
            self.config = ImageConfig("scratch")
        elif why := why_missing(reference):
            raise UsageError(why, remedy="`image pull` or `image load` it first, or take one that `image ls` shows")
        else:
            self._why_built_in = f": {reference} is a built-in image here, because none of that name was loaded"
            port = CATALOGUE[reference.name].port
            self.config = ImageConfig(reference.name, ports=(port,) if port else ())

    def _arg(self, text: str) -> None:
        for word in self._words(text):
            name, _, default = word.partition("=")
            self.args[name] = self.given.get(name, default or self.args.get(name, ""))

    def _env(self, text: str) -> None:
        self.config = replace(self.config, env={**self.config.env, **self._pairs(text)})

    def _label(self, text: str) -> None:
        labels = {**self.config.labels, **self._pairs(text)}
        self.config = replace(self.config, labels=labels, start_seconds=parse_duration(labels.get(START_LABEL, "0s")))

    def _workdir(self, text: str) -> None:
        self.config = replace(self.config, working_dir=self._absolute(" ".join(self._words(text))))
        (self._files / self.config.working_dir.lstrip("/")).mkdir(parents=True, exist_ok=True)

    def _expose(self, text: str) -> None:
        ports = [parse_port(word.removesuffix("/tcp").removesuffix("/udp")) for word in self._words(text)]
        self.config = replace(self.config, ports=tuple(dict.fromkeys((*self.config.ports, *ports))))

    def _command(self, text: str) -> tuple[str, ...]:
        words = json_words(text)
        return ("/bin/sh", "-c", text) if words is None else words

    def _entrypoint(self, text: str) -> None:
        self.config = replace(self.config, entrypoint=self._command(text), cmd=self.config.cmd if self._own_cmd else ())

    def _cmd(self, text: str) -> None:
        self.config, self._own_cmd = replace(self.config, cmd=self._command(text)), True

    def _absolute(self, path: str) -> str:
        return posixpath.normpath(posixpath.join("/", self.config.working_dir, path))

    def _copy(self, text: str) -> None:
        *patterns, target = self._words(text)
        if not patterns or patterns[0].startswith("--"):
            raise UsageError("not understood", remedy="COPY SOURCE... TARGET, without options")
        sources = [path for pattern in patterns for path in self._sources(pattern)]
        place = self._files / self._absolute(target).lstrip("/")
        into = target.endswith("/") or place.is_dir() or len(sources) > 1
        for source in sources:
            self._copy_one(source, place / source.name if into and not source.is_dir() else place)

    def _sources(self, pattern: str) -> list[Path]:
        inside = posixpath.normpath(f"/{pattern}").lstrip("/")
        found = sorted(self.context.glob(inside)) if inside else [self.context]
        if all(map(self._is_ignored, found)):
            raise UsageError(f"{pattern!r} is not in {self.context}, or is ignored")
        return found

    def _is_ignored(self, path: Path) -> bool:
        """The folder of the clusters always is: it has their keys, and the registry."""
        name = path.relative_to(self.context).as_posix()
        ignored = False
        for line in self._ignored:
            pattern = line.removeprefix("!").strip("/")
            if fnmatchcase(name, pattern) or fnmatchcase(name, pattern.removeprefix("**/")):
                ignored = not line.startswith("!")
        return path != self.context and (ignored or path.name == ".capstan")

    def _copy_one(self, source: Path, target: Path) -> None:
        if self._is_ignored(source):
            return
        self._count += 1
        self._bytes += source.stat().st_size
        remedy = "leave it out with .dockerignore"
        if not source.resolve().is_relative_to(self.context):
            raise UsageError(f"{source} leads out of the folder", remedy=remedy)
        if self._count > MAX_FILES or self._bytes > MAX_BYTES:
            raise UsageError(f"{source} is past {MAX_FILES} files or {MAX_BYTES // 10**6} MB", remedy=remedy)
        if source.is_dir():
            target.mkdir(parents=True, exist_ok=True)
            for child in sorted(source.iterdir()):
                self._copy_one(child, target / child.name)
        elif source.is_file():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, target)
            target.chmod(0o755 if source.stat().st_mode & 0o100 else 0o644)


def parse_port(text: str) -> int:
    if not (text.isdecimal() and len(text) < 6 and 0 < int(text) < 65536):
        raise UsageError(f"{text!r} is not a port", remedy="1 to 65535")
    return int(text)
