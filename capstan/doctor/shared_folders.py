"""Checks what the clusters of one project share: the folder `.capstan` and the image store."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path

from capstan.connection.cluster_folder import suggest
from capstan.doctor.finding import Finding
from cluster.base.files.state_folder import RUNS, guard, is_open_to_git, open_folders, refuse_foreign
from cluster.base.files.state_search import IMAGES, STATE
from cluster.base.wording import first_few
from nodes.images.damage import AGAIN, damaged_images
from nodes.images.leftovers import leftovers
from nodes.images.prune import bytes_in, remove_leftovers
from nodes.images.registry import Registry


def check_state_folder(where: Path) -> Iterator[Finding]:
    """Checks the `.capstan` that holds the cluster's folder `where`. Raises UsageError for another account's folder."""
    state = where.parent
    if state.name != STATE or not state.is_dir():
        return
    for path in (state, where, state / RUNS):
        refuse_foreign(path)
    remedy, fix = suggest(where, "doctor --fix"), partial(guard, state)
    if shown := [str(path) for path in open_folders(state) if path != where]:  # `check_private` names that one
        yield Finding("warning", "folder", f"other users have permissions on {first_few(shown, 5)}", remedy, fix=fix)
    if is_open_to_git(state):
        text = f"{state} has no .gitignore with the rule *, so `git add` would take the keys in it"
        yield Finding("warning", "folder", text, remedy, fix=fix)


def check_images(where: Path) -> Iterator[Finding]:
    """Checks the image store beside the cluster's folder `where`. Raises UsageError if it cannot be used at all."""
    registry = Registry(where.parent / IMAGES)
    for reference, damage in damaged_images(registry):
        yield Finding("error", "images", f"the image {reference} is damaged: {damage}", AGAIN)
    if left := leftovers(registry.root):
        text = f"an unfinished load, pull or build has left {bytes_in(left) / 1e6:.0f} MB in {registry.root}"
        remedy = f"{suggest(where, 'doctor --fix')} or `image prune` removes that"
        yield Finding("warning", "leftovers", text, remedy, fix=partial(remove_leftovers, registry))
