"""Finds the few pods that a selector may match, without a look at the others."""

from collections.abc import Mapping

from cluster.api.selectors import Selector


class LabelIndex:
    def __init__(self) -> None:
        self._keys: dict[tuple[str, str], dict[str, None]] = {}

    def add(self, key: str, labels: Mapping[str, str]) -> None:
        for label in labels.items():
            self._keys.setdefault(label, {})[key] = None

    def remove(self, key: str, labels: Mapping[str, str]) -> None:
        for label in labels.items():
            del self._keys[label][key]
            if not self._keys[label]:
                del self._keys[label]

    def candidates(self, selector: Selector) -> list[str] | None:
        """Those that meet its narrowest requirement. None if it requires no values: then any may match."""
        choices = [
            [self._keys.get((required.key, value), {}) for value in dict.fromkeys(required.values)]
            for required in selector.requirements
            if required.operator == "In"
        ]
        if not choices:
            return None
        return [key for keys in min(choices, key=lambda found: sum(map(len, found))) for key in keys]
