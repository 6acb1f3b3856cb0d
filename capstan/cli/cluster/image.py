"""image ls, load, pull, build, tag, inspect, rm, prune: the registry that the nearest clusters pull from."""

import sys
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path
from typing import Any

import click

from capstan.cli import output as out
from capstan.output.notices import notice
from cluster.base.errors import UsageError
from cluster.base.files.state_search import find_images, is_above, visible_clusters
from cluster.base.program import command_line
from cluster.base.wording import counted
from cluster.proc.platform import require_linux
from nodes.images.build import build, declared_arguments
from nodes.images.catalogue import CATALOGUE, why_missing
from nodes.images.load import load, new_name
from nodes.images.prune import prune_all
from nodes.images.pull import pull
from nodes.images.reference import Reference
from nodes.images.registry import REGISTRY, Registry, StoredImage


def local_registry() -> Registry:
    return Registry(find_images())


def _registry_to_change() -> Registry:
    """Returns the nearest image store, and says if it is another folder's, or if a cluster in reach has another."""
    images = find_images()
    if is_above(images):
        notice(f"note: these are the images of {images.parent.parent}")
    nearest = {where.name: where for where in reversed(visible_clusters())}
    if apart := [where for where in nearest.values() if (where.parent / REGISTRY).resolve() != images.resolve()]:
        command = command_line("image", folder=apart[-1].parent.parent)
        notice(f"note: the cluster {apart[-1].name!r} above this folder has other images, which `{command}` manages")
    return Registry(images)


def parse_pairs(words: Iterable[str], option: str) -> dict[str, str]:
    pairs = {}
    for word in words:
        name, equals, pairs[name] = word.partition("=")
        if not name or not equals:
            raise UsageError(f"{word!r} is not possible", place=option, remedy="NAME=VALUE")
    return pairs


@click.group("image")
def image_command() -> None:
    """Load, pull, build and list images. They are kept beside the nearest cluster, which does not have to be up."""


@image_command.command("ls")
@out.as_json
def ls_command(output: str) -> None:
    """List the images that were loaded, pulled or built, then the built-in ones."""
    registry = local_registry()
    built = {reference: image for reference in registry.references() if (image := registry.find(reference))}
    if output == "json":
        from capstan.history.secrets.values import Secrets  # a slow import that the table does without

        listed = [Secrets().in_data(_data(*each)) for each in built.items()]  # `image inspect` has the values
        print(out.to_json([*listed, *map(_builtin_data, CATALOGUE)]))
        return
    rows = []
    for reference, image in built.items():
        layers = len(image.config.layers)
        made_of = f"in {counted(layers, 'layer')}" if layers else f"on {image.config.base}"
        about = f"{_size(image.config.size)} {made_of}"
        ports = ",".join(map(str, image.config.ports))
        rows.append(
            [reference.repository, reference.digest[:19] or reference.tag, image.folder.name[:12], ports, about]
        )
    for name, each in CATALOGUE.items():
        tags = "latest" if each.oldest == each.newest else f"{each.oldest} to {each.newest}"
        rows.append([name, tags, "built-in", str(each.port or ""), each.about])
    print(out.render_table(["REPOSITORY", "TAG", "IMAGE ID", "PORTS", "ABOUT"], rows))


@image_command.command("load")
@click.argument("file", type=click.Path(allow_dash=True))
@click.option("-t", "--tag", "tags", multiple=True, help="NAME or NAME:TAG, instead of the name in the archive.")
def _load_command(file: str, tags: tuple[str, ...]) -> None:
    """Load what `docker save`, podman or skopeo has written, or an OCI layout. `-` reads standard input."""
    require_linux("real images")
    if file == "-" and (sys.stdin is None or sys.stdin.isatty()):
        state = "closed" if sys.stdin is None else "a terminal"
        raise UsageError(f"standard input is {state}", place="-", remedy="pipe `docker save IMAGE` into it")
    source = sys.stdin.buffer if file == "-" else Path(file)
    for reference, image in load(_registry_to_change(), source, tags).items():
        _report("loaded", reference, image)


@image_command.command("pull")
@click.argument("image")
@click.option("--plain-http", is_flag=True, help="Allow a registry without TLS that is not on this machine.")
def _pull_command(image: str, plain_http: bool) -> None:
    """Download an image from its registry, with the login that `docker login` has stored."""
    require_linux("real images")
    registry, reference = _registry_to_change(), Reference.parse(image)
    shown: dict[str, int] = {}

    def progress(digest: str, have: int, size: int) -> None:
        live = sys.stderr.isatty()
        step = have * (100 if live else 4) // size
        if step > shown.get(digest, 0):
            shown[digest] = step
            line = f"layer {digest[7:19]}: {_size(have)} of {_size(size)}"
            end = "\r" if live and have < size else "\n"
            print(line.ljust(50 if live else 0), end=end, file=sys.stderr, flush=True)

    pulled = pull(registry, reference, plain_http=plain_http, verify=True, progress=progress)
    registry.prune()
    _report("pulled", reference.familiar(), pulled)


@image_command.command("build")
@click.argument("folder", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("-t", "--tag", required=True, help="NAME or NAME:TAG.")
@click.option("-f", "--file", type=click.Path(path_type=Path), help="The Dockerfile.  [default: FOLDER/Dockerfile]")
@click.option("--build-arg", "args", multiple=True, help="NAME=VALUE for an ARG.")
def build_command(folder: Path, tag: str, file: Path | None, args: tuple[str, ...]) -> None:
    """Build an image from a Dockerfile. RUN needs a loaded or pulled image in FROM."""
    registry, reference = _registry_to_change(), new_name(tag)
    file, given = file or folder / "Dockerfile", parse_pairs(args, "--build-arg")
    for name in sorted(given.keys() - declared_arguments(file)):
        print(f"warning: --build-arg {name} has no effect, since {file} has no `ARG {name}`", file=sys.stderr)
    image = build(registry, reference, folder, file, given)
    registry.prune()
    _report("built", reference, image)


@image_command.command("tag")
@click.argument("source")
@click.argument("target")
def tag_command(source: str, target: str) -> None:
    """Give an image another name, unless it is built in."""
    registry, reference = _registry_to_change(), Reference.parse(source)
    image = registry.find(reference)
    if image is None:
        raise _not_built(reference)
    registry.name(new_name(target), image)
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
    """Remove images that are not built in. Nodes that have used one keep it."""
    registry, references = _registry_to_change(), [Reference.parse(image) for image in images]
    known = {reference.familiar() for reference in registry.references()}
    if missing := sorted(reference for reference in references if reference.familiar() not in known):
        raise _not_built(missing[0])
    for reference in references:
        registry.untag(reference)
        print(f"removed {reference}")
    registry.prune()


@image_command.command("prune")
def _prune_command() -> None:
    """Free the disk space of removed images that only deleted clusters had kept, and of unfinished loads and pulls."""
    pruned = prune_all(_registry_to_change())
    counts = {"image": pruned.images, "layer": pruned.layers, "unfinished change": pruned.leftovers}
    removed = ", ".join(counted(count, word) for word, count in counts.items() if count)
    print(f"removed {removed} ({_size(pruned.size)})" if removed else "nothing to remove")


def _size(count: int) -> str:
    return f"{count / 10**6:.1f}MB" if count >= 10**5 else f"{count / 1000:.1f}KB" if count >= 1000 else f"{count}B"


def _report(verb: str, reference: Reference, image: StoredImage) -> None:
    print(f"{verb} {reference} ({image.folder.name[:12]}, {_size(image.config.size)})")


def _not_built(reference: Reference) -> UsageError:
    what = "no such image" if why_missing(reference) else "it is built in"
    listing = command_line("image", "ls", folder=Path.cwd())
    return UsageError(what, place=str(reference), remedy=f"see `{listing}`", status=1)


def _data(reference: Reference, image: StoredImage) -> dict[str, Any]:
    names = {"repository": reference.repository, "tag": reference.tag, "id": image.id, "folder": str(image.folder)}
    return names | asdict(image.config)


def _builtin_data(name: str) -> dict[str, Any]:
    return {"repository": name, "id": f"builtin://{name}", **asdict(CATALOGUE[name])}
