"""Finds the definitions that mention a name, in its own module and in those that import it."""

import re
from functools import cached_property
from pathlib import Path

from tests.usage.definitions import IMPORT, Definition, Outline, outline_of

_IMPORT = re.compile(r"(?:from|import) ([a-z_][\w.]*)")
_WHOLE = "*"
"""Code that passes a module around may use any of its names."""


def module_of(path: str) -> str:
    return path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")


class References:
    """Only the files whose text has the module and the name are parsed, because parsing all takes ten seconds."""

    def __init__(self, root: Path, files: list[str]) -> None:
        self._root = root
        self._files = [path for path in files if path.endswith(".py")]
        self._texts: dict[str, str] = {}
        self._outlines: dict[str, Outline] = {}
        self._indexes: dict[str, dict[str, set[str]]] = {}

    def text(self, path: str) -> str:
        if path not in self._texts:
            file = self._root / path
            self._texts[path] = file.read_text(errors="replace") if file.is_file() else ""
        return self._texts[path]

    def definitions(self, path: str) -> dict[str, Definition]:
        return self._outline(path).definitions

    def mentioning(self, path: str, name: str) -> list[tuple[str, str]]:
        """Returns the path and the name of each definition that mentions this name of a module."""
        module = module_of(path)
        package, _, leaf = module.rpartition(".")
        candidates = {path, *self._importers.get(module, ())}
        candidates |= {each for each in self._importers.get(package, ()) if leaf in self.text(each)}
        found = set()
        for candidate in candidates:
            text = self.text(candidate)
            if name in text or re.search(rf"[(,] ?{leaf}[,)]", text):
                index = self._index(candidate)
                names = index.get(f"{module}.{name}", set()) | index.get(f"{module}.{_WHOLE}", set())
                found |= {(candidate, each) for each in names}
        return sorted(found - {(path, name)})

    @cached_property
    def _importers(self) -> dict[str, set[str]]:
        importers: dict[str, set[str]] = {}
        for path in self._files:
            for module in _IMPORT.findall(self.text(path)):
                importers.setdefault(module, set()).add(path)
        return importers

    def _outline(self, path: str) -> Outline:
        if path not in self._outlines:
            try:
                self._outlines[path] = outline_of(self.text(path))
            except SyntaxError, ValueError:
                self._outlines[path] = Outline()
        return self._outlines[path]

    def _index(self, path: str) -> dict[str, set[str]]:
        """Returns the file's definitions by each full name that they mention, and by each beginning of one."""
        if path not in self._indexes:
            index = self._indexes[path] = {}
            for name, definition in self.definitions(path).items():
                for full in self._full_names(path, name, definition):
                    parts = full.split(".")
                    for length in range(2, len(parts) + 1):
                        index.setdefault(".".join(parts[:length]), set()).add(name)
        return self._indexes[path]

    def _full_names(self, path: str, name: str, definition: Definition) -> set[str]:
        imports = self._outline(path).imports
        if definition.kind == IMPORT:
            return imports[name]
        names = set()
        for mention in definition.mentions():
            head, dot, rest = mention.partition(".")
            names.add(f"{module_of(path)}.{head}")
            names |= {f"{origin}{dot}{rest}.{_WHOLE}" for origin in imports.get(head, ())}
        return names
