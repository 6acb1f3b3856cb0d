"""Carries out a Dockerfile on a real image: each RUN, COPY and ADD adds a layer, and there may be several stages."""

import hashlib
import os
import posixpath
import re
import signal
import stat
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path

from cluster.base.errors import UsageError
from nodes.images.builder import START_LABEL, Builder
from nodes.images.catalogue import PATH
from nodes.images.damage import require_whole
from nodes.images.dockerfile import json_words
from nodes.images.layer import MAX_LAYER_BYTES, LayerWriter, inside, write_entry
from nodes.images.oci import MAX_LAYERS, this_platform
from nodes.images.reference import Reference
from nodes.images.registry import ImageConfig, Registry, StoredImage, config_text
from nodes.images.stack import Entry, Stack, children
from nodes.images.staging import Staging
from nodes.images.streams import CHUNK, BadImage, Decompressed, Digesting, tar_entries

_OPTION = re.compile(r"--([\w-]+)(?:=(\S*))?\s+")
_SHELL = ("/bin/sh", "-c")
_IGNORED_BY_KUBERNETES = ("HEALTHCHECK", "MAINTAINER")


def split_options(text: str, allowed: tuple[str, ...]) -> tuple[dict[str, str], str]:
    options = {}
    while match := _OPTION.match(text):
        if match[1] not in allowed:
            known = ", ".join(f"--{name}" for name in allowed)
            raise UsageError(f"--{match[1]} is not supported", remedy=f"only {known}" if known else "leave it out")
        options[match[1]], text = match[2] or "", text[match.end() :]
    return options, text


class LayerBuilder(Builder):
    """Builds a real image, from the first FROM on. `declared` are the values of the ARGs before it."""

    def __init__(
        self, registry: Registry, context: Path, stage: Staging, args: Mapping[str, str], declared: Mapping[str, str]
    ) -> None:
        super().__init__(registry, context, stage.folder, args)
        self._stage = stage
        self._declared = dict(declared)
        self._stages: list[tuple[str, ImageConfig]] = []
        self._name = ""
        self._shell: tuple[str, ...] = _SHELL

    def carry_out(self, word: str, rest: str) -> None:
        steps: dict[str, Callable[[str], None]] = {
            **self._steps(),
            "RUN": self._run,
            "ADD": lambda text: self._copy(text, add=True),
            "USER": self._user,
            "SHELL": self._set_shell,
            "STOPSIGNAL": self._stop_signal,
            "VOLUME": self._volume,
        }
        if word in _IGNORED_BY_KUBERNETES:
            return
        if word not in steps:
            raise UsageError("not supported", remedy=f"one of {', '.join(steps)}")
        if not rest:
            raise UsageError("its arguments are missing")
        if word in ("RUN", "COPY", "ADD") and re.search(r"""(?:^|\s)<<-?["']?[A-Za-z_]""", rest):
            raise UsageError("here-documents are not supported", remedy="put the text into a file, and COPY that")
        try:
            steps[word](rest)
        except BadImage as error:
            raise UsageError(str(error), remedy=error.remedy) from None

    def commit(self, reference: Reference) -> StoredImage:
        id = f"sha256:{hashlib.sha256(config_text(self.config).encode()).hexdigest()}"
        return self._stage.commit(id, self.config, [reference], pulled=False)

    def _from(self, text: str) -> None:
        if self.config.layers:
            self._stages.append((self._name, self.config))
        self.config, self.args = ImageConfig(), dict(self._declared)
        options, text = split_options(text, ("platform",))
        if any(word != this_platform() for word in self._words(options.get("platform", "")) if word):
            raise UsageError("that is another platform", remedy=f"only {this_platform()}")
        base, *more = self._words(text)
        if more and (len(more) != 2 or more[0].upper() != "AS"):
            raise UsageError("not understood", remedy="FROM IMAGE, or FROM IMAGE AS NAME")
        found = self._image(base)
        self.config = replace(found, env={"PATH": PATH, **found.env})
        self._name, self.args, self._own_cmd, self._shell = more[1].lower() if more else "", {}, False, _SHELL

    def _image(self, name: str) -> ImageConfig:
        """Finds an earlier stage by its name or number, or a real image."""
        for number, (stage, config) in enumerate(self._stages):
            if name.lower() in (stage, str(number)):
                return config
        if name == "scratch":
            return ImageConfig(layers=self._stage.empty())
        found = self._registry.find(reference := Reference.parse(name))
        if found is None or not found.config.layers:
            raise UsageError(f"{name} is neither a stage nor a real image", remedy="`image pull` or `image load` it")
        require_whole(self._registry, reference, found)
        return found.config

    def _arg(self, text: str) -> None:
        for word in self._words(text):
            name, equals, default = word.partition("=")
            value = self.given.get(name, default if equals else self.args.get(name, self._declared.get(name)))
            if value is not None:
                self.args[name] = value

    def _label(self, text: str) -> None:
        super()._label(text)
        if self.config.start_seconds:
            raise UsageError(f"{START_LABEL} is for built-in bases", remedy="let the command begin with `sleep`")

    def _user(self, text: str) -> None:
        self.config = replace(self.config, user=" ".join(self._words(text)))

    def _stop_signal(self, text: str) -> None:
        name = " ".join(self._words(text)).upper()
        base = re.sub(r"^RTMIN\+[12]?[0-9]$", "RTMIN", name.removeprefix("SIG"))
        if not name.isdecimal() and f"SIG{base}" not in signal.Signals.__members__:
            raise UsageError(f"{name!r} is no signal", remedy="a name such as SIGQUIT, or a number")
        self.config = replace(self.config, stop_signal=name)

    def _volume(self, text: str) -> None:
        listed = json_words(text)
        paths = self._words(text) if listed is None else [" ".join(self._words(each)) for each in listed]
        if not paths or not all(paths):
            raise UsageError("a path is empty", remedy="VOLUME /data")
        self.config = replace(self.config, volumes=tuple(sorted({*self.config.volumes, *paths})))

    def _set_shell(self, text: str) -> None:
        if not (words := json_words(text)):
            raise UsageError("not understood", remedy='SHELL ["/bin/bash", "-c"]')
        self._shell = words

    def _command(self, text: str) -> tuple[str, ...]:
        words = json_words(text)
        return (*self._shell, text) if words is None else words

    def _workdir(self, text: str) -> None:
        folder = self._absolute(" ".join(self._words(text)))
        found = Stack(self._stage.paths(self.config.layers)).find(folder)
        if found is None or not found.folders:
            with self._writing() as writer:
                writer.parent(folder)
        self.config = replace(self.config, working_dir=folder)

    @contextmanager
    def _new_layer(self) -> Iterator[tuple[Path, list[Path]]]:
        """Yields the place for a layer, and the layers below it."""
        if len(self.config.layers) == MAX_LAYERS:
            raise UsageError(f"an image has {MAX_LAYERS} layers at most", remedy="merge some steps")
        name = os.urandom(16).hex()
        yield self._stage.folder / name, self._stage.paths(self.config.layers)
        self.config = replace(self.config, layers=(*self.config.layers, name))

    @contextmanager
    def _writing(self) -> Iterator[LayerWriter]:
        with self._new_layer() as (folder, lower):
            writer = LayerWriter(folder, lower)
            yield writer
            writer.finish()

    def _run(self, text: str) -> None:
        argv, config = self._command(split_options(text, ())[1]), self.config
        if not argv:
            raise UsageError("its command is missing")
        from cluster.proc.sandbox import run, support

        if why := support.unavailable():
            raise UsageError(f"this machine allows no containers: {why}", remedy="`doctor` says what allows them")
        sys.stdout.flush()
        with self._new_layer() as (folder, lower):
            env = {**self.args, **config.env}
            if status := run.run_in_layers(lower, folder, argv, env, config.working_dir or "/", config.user):
                raise UsageError(f"it ended with status {status}")
            _open_to_owner(folder)

    def _copy(self, text: str, *, add: bool = False) -> None:
        # --chown has nothing to do, because each file of a container seems to belong to the process that looks.
        options, text = split_options(text, ("chown", "chmod", "link", *(() if add else ("from",))))
        options = {name: "".join(self._words(value)) for name, value in options.items()}
        *patterns, target = self._words(text)
        if not patterns:
            raise UsageError("a source or the target is missing", remedy="SOURCE... TARGET")
        if not re.fullmatch("[0-7]{3,4}", options.get("chmod", "000")):
            raise UsageError("--chmod is not understood", remedy="an octal mode such as 755")
        if any("://" in pattern for pattern in patterns):
            raise UsageError("addresses are not supported", remedy="download the file first")
        mode = int(options["chmod"], 8) if "chmod" in options else None
        if "from" in options:
            stack = Stack(self._stage.paths(self._image(options["from"]).layers))
            sources = [source for pattern in patterns for source in _matches(stack, pattern)]
        else:
            sources = [source for pattern in patterns for source in self._of_context(pattern)]
        with self._writing() as writer:
            place = self._absolute(target)
            there = writer.stack.find(place)
            into = target.endswith(("/", "/.")) or target == "." or len(sources) > 1 or bool(there and there.folders)
            for name, entry in sources:
                if entry.folders:
                    if writer.stack.find(place) is None:
                        writer.folder(place, entry.status.st_mode if mode is None else mode, entry.status.st_mtime)
                    self._copy_children(writer, entry, place, mode)
                elif not (add and _extract(writer, entry.source, place)):
                    self._copy_entry(writer, entry, posixpath.join(place, name) if into else place, mode)

    def _of_context(self, pattern: str) -> Iterator[tuple[str, Entry]]:
        for path in self._sources(pattern):
            real = path.resolve()
            if not real.is_relative_to(self.context):
                raise UsageError(f"{path} leads out of the folder", remedy="copy it into the folder")
            if not self._is_ignored(path):
                yield path.name, Entry(str(real), real.stat(), (str(real),) if real.is_dir() else ())

    def _copy_children(self, writer: LayerWriter, folder: Entry, place: str, mode: int | None) -> None:
        source = Path(folder.source)
        is_context = source.is_relative_to(self.context) and not source.is_relative_to(self._registry.root.resolve())
        for name, entry in children(folder.folders).items():
            if not (is_context and self._is_ignored(source / name)):
                self._copy_entry(writer, entry, posixpath.join(place, name), mode)

    def _copy_entry(self, writer: LayerWriter, entry: Entry, place: str, mode: int | None) -> None:
        kind, mtime = entry.status.st_mode, entry.status.st_mtime
        writer.count(entry.status.st_size)
        if entry.folders:
            there = writer.stack.find(place)
            if there is None or not there.folders:  # a link to a folder, such as /bin, stays a link
                writer.folder(place, kind if mode is None else mode, mtime)
            self._copy_children(writer, entry, place, mode)
        elif stat.S_ISLNK(kind):
            writer.symlink(place, os.readlink(entry.source), mtime)
        elif stat.S_ISREG(kind):
            with open(entry.source, "rb") as file:
                writer.file(place, kind if mode is None else mode, mtime, iter(lambda: file.read(CHUNK), b""))


def _matches(stack: Stack, pattern: str) -> list[tuple[str, Entry]]:
    """Returns the names and entries that a path with wildcards means in another stage."""
    paths = ["/"]
    for part in filter(None, posixpath.normpath(f"/{pattern}").split("/")):
        folders = [(path, entry.folders) for path in paths if (entry := stack.find(path))]
        paths = [f"{path}/{name}" for path, each in folders for name in children(each) if fnmatchcase(name, part)]
    found = [(posixpath.basename(path), entry) for path in paths if (entry := stack.find(path))]
    if not found:
        raise UsageError(f"{pattern!r} is not in that stage")
    return found


def _extract(writer: LayerWriter, source: str, place: str) -> bool:
    """Unpacks a tar file as ADD does. Returns False, and does nothing, for any other file."""
    with open(source, "rb") as file:
        plain = Digesting(Decompressed(Digesting(file), MAX_LAYER_BYTES))
        if plain.peek(262)[257:] != b"ustar":
            return False
        for entry, tar in tar_entries(plain):
            writer.count(entry.size)
            write_entry(writer, posixpath.join(place, inside(entry.name)), entry, tar, place)
    return True


def _open_to_owner(layer: Path) -> None:
    """Gives what a command has written the modes that `LayerWriter` would."""
    layer.chmod(layer.stat().st_mode & 0o1777 | 0o700)
    folders = [str(layer)]
    while folders:
        with os.scandir(folders.pop()) as entries:
            for entry in entries:
                mode = entry.stat(follow_symlinks=False).st_mode
                if stat.S_ISDIR(mode):
                    os.chmod(entry, mode & 0o1777 | 0o700)
                    folders.append(entry.path)
                elif stat.S_ISREG(mode):
                    os.chmod(entry, mode & 0o777 | 0o400)
