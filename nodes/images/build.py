"""Builds an image from a Dockerfile: with `builder.py` on a built-in base, and with `layer_build.py` on a real one."""

import re
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from cluster.base.errors import UsageError
from nodes.images.builder import Builder
from nodes.images.dockerfile import instructions_of, read_text
from nodes.images.layer_build import LayerBuilder
from nodes.images.reference import Reference
from nodes.images.registry import Registry, StoredImage
from nodes.images.staging import staging


def build(registry: Registry, reference: Reference, context: Path, file: Path, args: Mapping[str, str]) -> StoredImage:
    """UsageError with the file and the line; the registry is unchanged then."""
    instructions = list(instructions_of(read_text(file)))
    with tempfile.TemporaryDirectory(prefix="capstan-build-") as files:
        builder = Builder(registry, context.resolve(), Path(files), args)
        for index, (number, word, rest) in enumerate(instructions):
            with _at(file, number, word):
                is_real = word == "FROM" and builder.begins_real_image(rest)
                if not is_real:
                    builder.carry_out(word, rest)
            if is_real:
                return _build_layers(registry, reference, builder, file, instructions[index:])
        if not builder.config.base:
            raise UsageError("there is no FROM", place=str(file), remedy="begin with a line such as `FROM python`")
        size = sum(path.stat().st_size for path in Path(files).rglob("*") if path.is_file())
        return registry.add(reference, replace(builder.config, size=size), Path(files))


def declared_arguments(file: Path) -> set[str]:
    """Returns the names that the ARG instructions of a Dockerfile declare."""
    lines = [rest for _, word, rest in instructions_of(read_text(file)) if word == "ARG"]
    words = (word for line in lines for word in re.findall(r"""(?:"[^"]*"|'[^']*'|\S)+""", line))
    return {word.partition("=")[0].strip("\"'") for word in words}


def _build_layers(
    registry: Registry, reference: Reference, first: Builder, file: Path, instructions: list[tuple[int, str, str]]
) -> StoredImage:
    with staging(registry) as stage:
        builder = LayerBuilder(registry, first.context, stage, first.given, first.args)
        for number, word, rest in instructions:
            with _at(file, number, word):
                builder.carry_out(word, rest)
        return builder.commit(reference)


@contextmanager
def _at(file: Path, number: int, word: str) -> Iterator[None]:
    try:
        yield
    except (UsageError, ValueError, OSError) as error:
        raise UsageError(f"{word}: {error}", place=f"{file}:{number}") from None
