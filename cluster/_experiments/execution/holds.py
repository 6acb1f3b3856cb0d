"""Remembers which faults keep a host or machine down, so that the end of one does not boot what another still holds."""

from __future__ import annotations

from collections.abc import Callable, Iterable


class Holds:
    """The faults in force that keep each host and machine down."""

    def __init__(self) -> None:
        self._faults: dict[str, set[object]] = {}
        self._rename: Callable[[str], str] = str

    def renamed(self, rename: Callable[[str], str]) -> Holds:
        """Returns the same holds for a member of a federation, whose names `rename` turns into the world's."""
        view = Holds()
        view._faults, view._rename = self._faults, rename
        return view

    def take(self, names: Iterable[str]) -> object:
        """Notes a new fault on these hosts or machines, and returns the token for its `release`."""
        token = object()
        for name in names:
            self._faults.setdefault(self._rename(name), set()).add(token)
        return token

    def release(self, token: object) -> None:
        for tokens in self._faults.values():
            tokens.discard(token)

    def forget(self, names: Iterable[str]) -> None:
        """Drops all holds on hosts or machines that were booted in spite of them."""
        for name in names:
            self._faults.pop(self._rename(name), None)

    def __contains__(self, name: str) -> bool:
        return bool(self._faults.get(self._rename(name)))
