"""The last filter before a terminal or the live page. It masks every value that the command has learnt so far.

Runs, verdicts and answers are masked as values before they are worded (`history.secrets.values`). This filter catches
what takes another way, such as an error that quotes an argument. It costs nothing while no value is known."""

import json
import re
from typing import TYPE_CHECKING

from cluster.base.secret_notes import SecretNotes

if TYPE_CHECKING:
    from capstan.history.secrets.search import SecretSearch

_JSON_STRING = r'"(?:[^"\\]|\\.)*"'


class OutputFilter:
    def __init__(self, notes: SecretNotes) -> None:
        self._notes = notes
        self._search: SecretSearch | None = None
        self._noted = (0, 0)

    def masked(self, text: str) -> str:
        """Returns the text without the known values. JSON stays valid, because only its strings are masked."""
        if not self._notes.values:
            return text
        masked = self._renewed_search().masked(text)
        if masked == text or not _is_json(text):
            return masked
        return re.sub(_JSON_STRING, self._in_json_string, text)

    def _in_json_string(self, literal: re.Match[str]) -> str:
        text = json.loads(literal[0])
        masked = self._renewed_search().masked(text)
        return literal[0] if masked == text else json.dumps(masked)

    def _renewed_search(self) -> SecretSearch:
        if self._search is None:
            from capstan.history.secrets.search import SecretSearch  # most commands know no value

            self._search = SecretSearch()
        noted = len(self._notes.values), len(self._notes.names)
        if noted != self._noted:
            self._noted = noted
            self._search.add(self._notes.values, self._notes.names)
        return self._search


def _is_json(text: str) -> bool:
    try:
        return isinstance(json.loads(text), dict | list)
    except ValueError, RecursionError:
        return False
