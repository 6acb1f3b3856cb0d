"""Keeps a subfolder and a folder above it apart, where a command could surprise the user of either."""

import os
from contextlib import suppress
from pathlib import Path

from capstan.output.notices import notice
from cluster.base.errors import UsageError
from cluster.base.files.state_folder import guard
from cluster.base.files.state_search import IMAGES, STATE, find_cluster, find_images, is_above
from cluster.base.program import cluster_command


def refuse_from_below(where: Path, *words: str, start: Path | None = None) -> None:
    """Raises UsageError if the command `words` would delete the data of a cluster that was found above `start`.

    A script that begins with `down --wipe` means a cluster of its own folder, and not that of the project around it."""
    if is_above(where, start):
        text = f"{where.name!r} belongs to {where.parent.parent}, and its data is not deleted from a subfolder"
        raise UsageError(text, remedy=f"if you mean that cluster, run `{cluster_command(where, *words)}`", status=1)


def prepare_for_new(where: Path) -> None:
    """Says so if a new cluster in `where` hides one of a folder above, and links it to the images found there.

    Without the link, `image load` followed by `up` in a subfolder would start a cluster that lacks the image."""
    if where.parent.name != STATE or os.path.lexists(where):
        return
    here = where.parent.parent
    if is_above(hidden := find_cluster(where.name, here), here):
        notice(
            f"note: this makes a new cluster {where.name!r} in {here}, which hides that of {hidden.parent.parent}; "
            f"`{cluster_command(hidden, 'status')}` reaches that one"
        )
    if is_above(images := find_images(here), here) and images.is_dir():
        guard(where.parent)
        with suppress(FileExistsError):  # another cluster begins here at the same time
            (where.parent / IMAGES).symlink_to(os.path.relpath(images, where.parent.resolve()))
