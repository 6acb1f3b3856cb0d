"""Which objects of a file are sent side by side. One after the other, each would wait for its own sync of the store."""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from capstan.manifests.manifests import Document

MIN_RUN, MAX_BATCH = 20, 100
"""Objects of one kind in a row from which on they go side by side, and how many at once."""
INDEPENDENT = frozenset(
    "ConfigMap CronJob DaemonSet Deployment Ingress Job Namespace NetworkPolicy ReplicaSet Role RoleBinding Secret "
    "ServiceAccount StatefulSet".split()
)
"""Not among them: kinds whose order decides which one gets a node, an address, a volume or a name."""


def batches(documents: Sequence[Document]) -> Iterator[list[Document]]:
    """All documents in their order; a batch is done before the next begins."""
    for kind, group in groupby(documents, lambda document: document.object["kind"]):
        run = list(group)
        size = MAX_BATCH if len(run) >= MIN_RUN and kind in INDEPENDENT else 1
        batch: dict[object, Document] = {}
        for document in run:
            name = document.object["metadata"].get("name") or object()
            if name in batch or len(batch) == size:
                yield list(batch.values())
                batch = {}
            batch[name] = document
        yield list(batch.values())
