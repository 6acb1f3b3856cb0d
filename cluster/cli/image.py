"""image ls, build, tag, inspect, rm: the registry that the clusters of this folder pull from."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path
from typing import Any

import click

from cluster._admin.session import STATE
from cluster.cli import output as out
from cluster.errors import UsageError
from cluster.images.build import build
from cluster.images.catalogue import CATALOGUE, why_missing
from cluster.images.reference import Reference
from cluster.images.registry import REGISTRY, Registry, StoredImage
from cluster.program import _command_line
from cluster.units import format_size


def local_registry() -> Registry:
    return Registry(Path.cwd() / STATE / REGISTRY)


def parse_pairs(words: Iterable[str], option: str) -> dict[str, str]:
    pairs = {}
    for word in words:
        name, equals, pairs[name] = word.partition("=")
        if not name or not equals:
            raise UsageError(f"{word!r} is not possible", place=option, remedy="NAME=VALUE")
    return pairs


@click.group("image")
def image_command() -> None:
    """List the built-in images, and build your own. All clusters of this folder pull them; none has to be up."""


@image_command.command("ls")
@out.as_json
def ls_command(output: str) -> None:
    """List the images that were built, then the built-in ones."""
    registry = local_registry()
    built = {reference: image for reference in registry.references() if (image := registry.find(reference))}
    if output == "json":
        print(out.to_json([*(_data(*each) for each in built.items()), *map(_builtin_data, CATALOGUE)]))
        return
    rows = []
    for reference, image in built.items():
        about = f"{format_size(image.config.size)} on {image.config.base}"
        ports = ",".join(map(str, image.config.ports))
        rows.append([reference.repository, reference.tag, image.folder.name[:12], ports, about])
    for name, each in CATALOGUE.items():
        tags = "latest" if each.oldest == each.newest else f"{each.oldest} to {each.newest}"
        rows.append([name, tags, "built-in", str(each.port or ""), each.about])
    print(out.render_table(["REPOSITORY", "TAG", "IMAGE ID", "PORTS", "ABOUT"], rows))


@image_command.command("build")
@click.argument("folder", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("-t", "--tag", required=True, help="NAME or NAME:TAG.")
@click.option("-f", "--file", type=click.Path(path_type=Path), help="[default: FOLDER/Dockerfile]")
@click.option("--build-arg", "args", multiple=True, help="NAME=VALUE for an ARG.")
def build_command(folder: Path, tag: str, file: Path | None, args: tuple[str, ...]) -> None:
    """Build an image from a Dockerfile without RUN."""
    registry, reference = local_registry(), _new_name(tag)
    image = build(registry, reference, folder, file or folder / "Dockerfile", parse_pairs(args, "--build-arg"))
    registry.prune()
    print(f"built {reference} ({image.folder.name[:12]}, {format_size(image.config.size)})")


@image_command.command("tag")
@click.argument("source")
@click.argument("target")
def tag_command(source: str, target: str) -> None:
    """Give an image that was built another name."""
    registry, reference = local_registry(), Reference.parse(source)
    image = registry.find(reference)
    if image is None:
        raise _not_built(reference)
    registry.add(_new_name(target), image.config, image.files)
    registry.prune()


@image_command.command("inspect")
@click.argument("image")
def inspect_command(image: str) -> None:
    """Print an image as JSON."""
    reference = Reference.parse(image)
    found = local_registry().find(reference)
    if found is None and why_missing(reference):
        raise _not_built(reference)
    print(out.to_json(_builtin_data(reference.name) if found is None else _data(reference, found)))


@image_command.command("rm")
@click.argument("images", nargs=-1, required=True)
def rm_command(images: tuple[str, ...]) -> None:
    """Remove images that were built. Nodes keep their copies."""
    registry, references = local_registry(), [Reference.parse(image) for image in images]
    if missing := sorted(set(references) - set(registry.references())):
        raise _not_built(missing[0])
    for reference in references:
        registry.untag(reference)
        print(f"removed {reference}")
    registry.prune()


def _new_name(text: str) -> Reference:
    reference = Reference.parse(text)
    if reference.digest:
        raise UsageError("a digest cannot be chosen", place=text, remedy="NAME or NAME:TAG")
    return reference


def _not_built(reference: Reference) -> UsageError:
    what = "no such image" if why_missing(reference) else "it is built in"
    listing = _command_line("image", "ls", folder=Path.cwd())
    return UsageError(what, place=str(reference), remedy=f"see `{listing}`", status=1)


def _data(reference: Reference, image: StoredImage) -> dict[str, Any]:
    names = {"repository": reference.repository, "tag": reference.tag, "id": image.id, "folder": str(image.folder)}
    return names | asdict(image.config)


def _builtin_data(name: str) -> dict[str, Any]:
    return {"repository": name, "id": f"builtin://{name}", **asdict(CATALOGUE[name])}
