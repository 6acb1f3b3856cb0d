"""The questions about a checkout that go to git."""

import hashlib
import subprocess  # noqa: TID251  # for git
from pathlib import Path

ID_LENGTH = 12
"""So many digits of a blob's ID tell one version of a file from all others."""
Versions = dict[str, str]
"""The ID of each file's content, by its path."""


def git(root: Path, *words: str) -> str | None:
    """Returns the output, or None if git fails."""
    done = subprocess.run(["git", *words], cwd=root, capture_output=True, text=True, errors="surrogateescape")
    return done.stdout.removesuffix("\n") if done.returncode == 0 else None


def _listed(root: Path, *words: str) -> list[str]:
    return (git(root, words[0], "-z", *words[1:]) or "").split("\0")[:-1]


def versions_at(root: Path, commit: str) -> Versions:
    entries = (line.split(maxsplit=3) for line in _listed(root, "ls-tree", "-r", commit))
    return {path: id[:ID_LENGTH] for _, _, id, path in entries}


def working_versions(root: Path) -> Versions:
    """Returns the files as they are now, with those that git does not know yet."""
    versions = versions_at(root, "HEAD")
    edited = _listed(root, "diff", "--name-only", "--no-renames", "HEAD")
    for path in edited + _listed(root, "ls-files", "--others", "--exclude-standard"):
        versions.pop(path, None)
        if (root / path).is_file():
            content = (root / path).read_bytes()
            versions[path] = hashlib.sha1(b"blob %d\0%b" % (len(content), content)).hexdigest()[:ID_LENGTH]
    return versions


def content_of(root: Path, id: str) -> bytes | None:
    """Returns a version of a file, or None if this clone lacks it, as a shallow one may."""
    done = subprocess.run(["git", "cat-file", "blob", id], cwd=root, capture_output=True)
    return done.stdout if done.returncode == 0 else None
