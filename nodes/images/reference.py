"""The name of an image: [HOST[:PORT]/]PATH[:TAG][@DIGEST]."""

import re
from dataclasses import dataclass, replace

from cluster.base.errors import UsageError

LONGEST = 240
_PART = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_REFERENCE = re.compile(
    rf"((?:[a-z0-9][a-z0-9.-]*:\d+/)?{_PART}(?:/{_PART})*)(?::(\w[\w.-]{{0,127}}))?(?:@(sha256:[0-9a-f]{{64}}))?",
    re.ASCII,
)
_HUB = "docker.io"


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

    def host_and_path(self) -> tuple[str, str]:
        """Splits the repository as Docker does: `redis` is `library/redis` at docker.io."""
        host, slash, path = self.repository.partition("/")
        if not slash or not ("." in host or ":" in host or host == "localhost"):
            host, path = _HUB, self.repository
        if host in (_HUB, f"index.{_HUB}"):
            return _HUB, path if "/" in path else f"library/{path}"
        return host, path

    def spellings(self) -> list[Reference]:
        """Returns the names that mean the same image, the shortest first."""
        host, path = self.host_and_path()
        if host != _HUB:
            return [self]
        paths = [path.removeprefix("library/"), path] if path.count("/") == 1 else [path]
        names = (prefix + each for prefix in ("", f"{_HUB}/", f"index.{_HUB}/") for each in dict.fromkeys(paths))
        spellings = (replace(self, repository=name) for name in names)
        return [each for each in spellings if each.host_and_path() == (host, path)]

    def familiar(self) -> Reference:
        return self.spellings()[0]

    def __str__(self) -> str:
        return f"{self.repository}@{self.digest}" if self.digest else f"{self.repository}:{self.tag}"
