"""Lists folders without the files that macOS leaves in them.

Finder writes `.DS_Store` into a folder that it shows. On a disk without extended attributes, and in archives, macOS
keeps those of the file NAME in a binary file `._NAME`, which has the suffix of a manifest, a key or a log. Both also
reach Linux, through a shared folder or a copy. Code that reads what it lists, or asks whether a folder is empty, lists
it here. Code that removes a tree, or that serves a pod's own files, has to see everything.
"""

from pathlib import Path


def is_macos_metadata(name: str) -> bool:
    return name == ".DS_Store" or name.startswith("._")


def entries(folder: Path) -> list[Path]:
    """Returns a folder's files and folders, sorted. Raises OSError if it cannot be listed."""
    return sorted(path for path in folder.iterdir() if not is_macos_metadata(path.name))


def matching(folder: Path, pattern: str) -> list[Path]:
    """Returns what `Path.glob` finds, sorted. A folder that does not exist has no matches."""
    return sorted(path for path in folder.glob(pattern) if not is_macos_metadata(path.name))
