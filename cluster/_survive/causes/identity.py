"""Names a finding by its cause and its objects, so that it stays the same when lines move or figures change."""

from __future__ import annotations

from itertools import accumulate
from typing import NamedTuple

from cluster._survive.application.model import Application, Ref


class Identity(NamedTuple):
    """`short` is such as "one-replica/web", with namespaces only if the application has several. `full` always has
    them, as in "one-replica/web.shop"."""

    short: str
    full: str

    @classmethod
    def of(cls, application: Application, cause: str, *refs: Ref | None, detail: str = "") -> Identity:
        known = [ref for ref in refs if ref is not None]
        short = map(application.name_of, known)
        full = (".".join(filter(None, (ref.name, ref.namespace))) for ref in known)
        return cls(*("/".join(filter(None, (cause, *names, detail))) for names in (short, full)))

    @property
    def spellings(self) -> set[str]:
        """All that an accepted risk can say to mean this finding. The cause alone means it in every workload."""
        return {beginning for id in self for beginning in accumulate(id.split("/"), "{}/{}".format)}
