"""Concludes from helm's error what a chart may lack. These are guesses, which count only if the chart then renders."""

import re
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import Any

from capstan.survival.sources.chart_values import Key, known_values, named_in, templates_of

_API = r"[a-z0-9-]+(?:\.[a-z0-9-]+)+/v\d\w*(?:/[A-Z]\w+)?"
_MESSAGE = re.compile(r"execution error at \(.*?\): (.+)")
_DOTTED = re.compile(r"(?<![\w/.-])(?:\.?Values\.)?(\w[\w-]*(?:\.[\w-]+)*)(?![\w/-])")
_OF_SCHEMA = re.compile(r"^- (?:at '(?P<pointer>[\w/-]*)'|(?P<dotted>[\w.-]+)|\(root\)): (?P<fault>.*)", re.MULTILINE)
"""helm names the place by a JSON pointer since its release 3.18, and with dots before that."""
_LINES_OF_A_CONDITION = 4


def kube_versions(said: str) -> list[str]:
    """Returns the versions at the bounds of the chart's `kubeVersion`, the newest first."""
    bounds = re.search(r"requires kubeVersion: (.*) which is incompatible", said)
    minors = [int(minor) for minor in re.findall(r"(?<![\d.])1\.(\d+)", bounds[1])] if bounds else []
    return [f"1.{minor}.0" for minor in sorted({*minors, *(minor - 1 for minor in minors if minor)}, reverse=True)]


class Needs:
    """Reads the chart only when it is first asked."""

    def __init__(self, chart: Path) -> None:
        self._chart = chart

    @cached_property
    def known(self) -> dict[Key, Any]:
        return known_values(self._chart)

    @cached_property
    def _templates(self) -> list[tuple[Key, str]]:
        return list(templates_of(self._chart))

    def apis(self, said: str) -> list[str]:
        near = "\n".join(line for _, lines in self._complaining(said) for line in lines)
        return sorted(set(re.findall(rf'APIVersions\.Has "({_API})"', near) or re.findall(_API, said)))

    def values(self, said: str) -> list[Key]:
        """Returns the keys at which a text may be missing, by the surest sign that there is."""
        at_the_message = [(*above, *key) for above, lines in self._complaining(said) for key in named_in(lines[-1])]
        words = (tuple(word.split(".")) for word in _DOTTED.findall(said))
        named = [key for key in words if key in self.known and (len(key) > 1 or not self.known[key])]
        parents = {key[:-1] for key in self.known}
        for keys in (_of_schema(said), at_the_message, named, self._below(named)):
            if texts := [key for key in keys if key not in parents and isinstance(self.known.get(key), str | None)]:
                return list(dict.fromkeys(texts))
        return []

    def _below(self, parents: list[Key]) -> list[Key]:
        return [key for key, default in self.known.items() if default is None and key[:-1] in parents]

    def _complaining(self, said: str) -> Iterator[tuple[Key, list[str]]]:
        """Yields the last lines up to each `required` or `fail` with the error's message, after their chart's key."""
        for message in _MESSAGE.findall(said):
            for above, text in self._templates:
                before, found, after = text.partition(f'"{message.strip()}')
                if found:
                    yield above, (before + found + after.partition("\n")[0]).splitlines()[-_LINES_OF_A_CONDITION:]


def _of_schema(said: str) -> Iterator[Key]:
    for found in _OF_SCHEMA.finditer(said):
        place = tuple(re.findall(r"[\w-]+", found["pointer"] or found["dotted"] or ""))
        fault = found["fault"]
        pattern = r"'([\w-]+)'" if fault.startswith("missing propert") else r"^([\w-]+) is required"
        yield from [(*place, name) for name in re.findall(pattern, fault)] or [place]
