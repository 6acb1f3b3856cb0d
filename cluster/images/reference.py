"""The name of an image: [HOST[:PORT]/]PATH[:TAG][@DIGEST]."""

from __future__ import annotations

import re
from dataclasses import dataclass

from cluster.errors import UsageError

LONGEST = 240
_PART = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_REFERENCE = re.compile(
    rf"((?:[a-z0-9][a-z0-9.-]*:\d+/)?{_PART}(?:/{_PART})*)(?::(\w[\w.-]{{0,127}}))?(?:@(sha256:[0-9a-f]{{64}}))?",
    re.ASCII,
)


@dataclass(frozen=True, slots=True, order=True)
class Reference:
    repository: str
    tag: str = "latest"
    digest: str = ""

    @classmethod
    def parse(cls, text: str) -> Reference:
        match = _REFERENCE.fullmatch(text) if len(text) <= LONGEST else None
        if match is None:
            remedy = f"NAME or NAME:TAG, the name in lower case, {LONGEST} characters at most"
            raise UsageError("invalid reference format", place=repr(text[:LONGEST]), remedy=remedy)
        return cls(match[1], match[2] or "latest", match[3] or "")

    @property
    def name(self) -> str:
        """The last part of the repository."""
        return self.repository.rpartition("/")[2]

    def __str__(self) -> str:
        return f"{self.repository}@{self.digest}" if self.digest else f"{self.repository}:{self.tag}"
