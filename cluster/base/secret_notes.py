"""Collects the secret values that any part of a command learns, so that its terminal can mask them all.

The parts that learn values lie far below the command line, and must not know it. They leave a note here, which has no
effect unless a command is `collecting`."""

from collections.abc import Collection, Iterator
from contextlib import contextmanager


class SecretNotes:
    """The secret `values`, the `names` that stay readable, and the user's `documents` that were not yet searched."""

    def __init__(self) -> None:
        self.values: set[str] = set()
        self.names: set[str] = set()
        self.documents: set[str] = set()


_collecting: list[SecretNotes] = []


@contextmanager
def collecting() -> Iterator[SecretNotes]:
    notes = SecretNotes()
    _collecting.append(notes)
    try:
        yield notes
    finally:
        _collecting.remove(notes)


def note_values(values: Collection[str], names: Collection[str]) -> None:
    for notes in _collecting:
        notes.names.update(names)
        notes.values.update(values)


def note_document(text: str) -> None:
    """Notes the text of a user's file, which an error may quote before anything has searched it."""
    for notes in _collecting:
        notes.documents.add(text)


def forget_document(text: str) -> None:
    """Takes a text that Capstan wrote and masked itself out of the search for secrets.

    The keys in such a text would make secrets of ordinary values."""
    for notes in _collecting:
        notes.documents.discard(text)
