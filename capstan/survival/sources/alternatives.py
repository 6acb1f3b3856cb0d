"""Sorts what cannot be in one cluster together into the alternatives among which the user has to choose."""

import re
from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from capstan.survival.phrases import by_key, distinct, grouped
from capstan.survival.sources.charts import as_argument
from cluster.base.prefixes import common_prefix_length
from cluster.base.wording import listed

Claims = Mapping[Path, Mapping[Hashable, object]]
"""What each path defines. Two paths are rivals if they have different values for one key."""


@dataclass(frozen=True, slots=True)
class Alternative:
    """A cluster, an environment or an installation, with its paths or declarations as `members`.

    Its command names `path` in the place of the folder in which it was found, if that is set, and has the further
    `options`. `apps` replace those of --app. A baseline is searched for the `files` and `services` that it alone
    has."""

    title: str
    members: frozenset[str]
    path: Path | None = None
    options: Sequence[str] = ()
    apps: Sequence[str] = ()
    files: Collection[Path] = ()
    services: Collection[str] = ()
    unread: Collection[Path] = ()
    """The paths that its command leaves out, because they cannot be read and are not its own."""


class Undecided(Exception):
    """The input has alternatives. They lie in `folder`, unless they are declarations."""

    def __init__(self, alternatives: Sequence[Alternative], folder: Path | None = None) -> None:
        self.alternatives = alternatives
        self.folder = folder


def check(
    top: Path, claims: Claims, *, needs_top: bool = False, unread: Collection[Path] = (), extras: Collection[Path] = ()
) -> None:
    """Raises Undecided if there are rivals. With `needs_top`, no command names a path below `top` in its place.

    An `unread` path has no rivals, since its objects are not known. It would thus be in every alternative, and make
    every command fail. The `extras` are overlays without workloads, which are no part of the overlay beside them."""
    found = list(_split(claims, []))
    if len(found) < 2:
        return
    holders = by_key((path, homes) for homes, kept in found for path in kept)
    alternatives = []
    for homes, kept in found:
        shared = [path for path in kept if len(holders[path]) > 1]
        failing = [path for path in shared if path in unread] if len(shared) < len(kept) else []
        tried = _without_extras([path for path in kept if path not in failing], homes, set(shared) & set(extras))
        named, options = _arguments(top, tried, claims, needs_top=needs_top)
        files = [path for path in kept if len(holders[path]) == 1]
        title = listed([str(home) for home in homes])
        members = frozenset(map(str, kept))
        alternatives.append(Alternative(title, members, named, options, files=files, unread=failing))
    raise Undecided(alternatives, top)


def _arguments(top: Path, tried: list[Path], claims: Claims, *, needs_top: bool) -> tuple[Path | None, list[str]]:
    """Returns the one path that has all that is tried and nothing else, or else the options that exclude the rest."""
    others = [path for path in claims if path not in tried]
    own = distinct(_widest(path, top, others) for path in tried)
    if len(own) == 1 and not needs_top:
        return own[0], []
    excluded = distinct(_widest(path, top, tried) for path in others)
    return None, [f"--exclude={as_argument(path)}" for path in excluded]


def _without_extras(paths: list[Path], homes: list[Path], extras: Collection[Path]) -> list[Path]:
    """Returns only the `homes` if all other paths are extras beside them, and otherwise all paths."""
    beside = [path for path in extras if path.parent == homes[0].parent]
    needed = [path for path in paths if path not in beside]
    return homes if needed == homes else paths


def _split(claims: Claims, chosen: list[Path]) -> Iterator[tuple[list[Path], Claims]]:
    """Yields each set without rivals, after the files or folders that set it apart."""
    rivals = _rivals(claims)
    if not rivals:
        yield chosen, claims
        return
    home_of = {path: _home(path, rivals) for path in claims}
    homes = sorted(set(filter(None, home_of.values())))
    # `web/eu` goes with `db/eu`, and `web-prod.yaml` with `db-prod.yaml`.
    groups = list(grouped(homes, lambda home: _own_words(home, rivals[home])).values())
    for group in groups if len(groups) > 1 else [[home] for home in homes]:
        kept = {path: own for path, own in claims.items() if home_of[path] in (None, *group)}
        yield from _split(kept, group)


def _rivals(claims: Claims) -> dict[Path, set[Path]]:
    """Returns the files and folders at which the paths of rivals part, each with those beside it."""
    rivals: dict[Path, set[Path]] = {}
    for key, paths in by_key((key, path) for path, own in claims.items() for key in own).items():
        if all(claims[path][key] == claims[paths[0]][key] for path in paths):
            continue
        depth = common_prefix_length(path.parts for path in paths)
        homes = {Path(*path.parts[: depth + 1]) for path in paths}
        for home in homes:
            rivals.setdefault(home, set()).update(homes)
    return rivals


def _home(path: Path, rivals: Mapping[Path, set[Path]]) -> Path | None:
    """Returns the outermost of the rivals that has the path. A kustomize folder does not have its own rivals."""
    for home in (*reversed(path.parents), path):
        if home in rivals and (home == path or not any(home in other.parents for other in rivals[home])):
            return home
    return None


def _own_words(home: Path, rivals: Collection[Path]) -> frozenset[str]:
    words = {path: frozenset(re.split(r"[-_.]", path.name)) for path in rivals}
    return words[home] - frozenset.intersection(*words.values())


def _widest(path: Path, top: Path, others: Collection[Path]) -> Path:
    """Returns the outermost folder below `top` that has the path and none of the others, or else the path."""
    folders = (folder for folder in reversed(path.parents) if top in folder.parents)
    return next((folder for folder in folders if not _has_any(folder, others)), path)


def _has_any(folder: Path, paths: Collection[Path]) -> bool:
    return any(path.parts[: len(folder.parts)] == folder.parts for path in paths)
