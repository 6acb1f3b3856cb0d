"""The pieces that were taken from a folder, and whether a further one is only a variant of them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from cluster._kubernetes.api.meta import Object
from cluster._survive.sources import variants
from cluster._survive.sources.charts import Helm
from cluster._survive.sources.installations import Form, Installation
from cluster._survive.sources.manifest_files import Reading
from cluster._survive.sources.variants import Identity, Program, identity_of, is_workload


@dataclass(eq=False)
class Piece:
    """What is taken or left out as a whole: a chart, a kustomize folder, or one file of plain manifests."""

    installation: Installation
    path: Path
    reading: Reading
    helm: Helm | None = None
    """How it was rendered, if it is a chart."""

    @property
    def objects(self) -> list[Object]:
        return [manifest.object for manifest in self.reading.manifests]

    @cached_property
    def programs(self) -> list[Program]:
        release = self.helm.release if self.helm else ""
        return [variants.program_of(obj, release) for obj in self.objects if is_workload(obj)]


class Taken:
    """Holds pieces that fit together. `overridden` names the objects that they have lost to earlier pieces."""

    def __init__(self) -> None:
        self.pieces: list[Piece] = []
        self.rendered: list[Piece] = []
        self.overridden: list[str] = []
        self.workloads = 0
        self.first_with_workloads: Piece | None = None
        self._objects: dict[Identity, tuple[Piece, Object]] = {}

    def add(self, piece: Piece) -> None:
        """Takes a piece, without the lesser objects, such as a Namespace, that an earlier piece has defined."""
        if piece.programs and not self.workloads:
            self.first_with_workloads = piece
        self.workloads += len(piece.programs)
        kept = []
        for manifest in piece.reading.manifests:
            identity = identity_of(manifest.object)
            owner, first = self._objects.setdefault(identity, (piece, manifest.object))
            if owner is piece:
                kept.append(manifest)
            elif first != manifest.object:
                self.overridden.append(f"{identity.kind} {identity.name} in {piece.path}")
        piece.reading.manifests[:] = kept
        self.pieces.append(piece)
        if piece.installation.form is not Form.PLAIN:
            self.rendered.append(piece)

    def rival_of(self, piece: Piece) -> Piece | None:
        """Returns a piece that defines the same workloads or Services in another way."""
        is_copy = True
        for obj in filter(is_defining, piece.objects):
            earlier = self._objects.get(identity_of(obj))
            if earlier is None:
                is_copy = False
            elif earlier[1] != obj:
                return earlier[0]
        if piece.installation.form is not Form.PLAIN:
            return _variant_among(self.pieces, piece)
        if is_copy:
            return None  # its objects count once, and it may bring others
        return _variant_among(self.rendered, piece)


def is_defining(obj: Object) -> bool:
    """Returns whether the object ties its piece to one application, as workloads and Services do."""
    return is_workload(obj) or obj["kind"] == "Service"


def _variant_among(taken: Sequence[Piece], piece: Piece) -> Piece | None:
    """Returns a piece that installs the same application, although under other names or in other namespaces."""
    repeated: set[Program] = set()
    first = None
    for other in taken:
        is_same = _comparison(piece.installation, other.installation)
        if is_same is None:
            continue
        if alike := variants.alike(piece.programs, other.programs, is_same):
            repeated.update(alike)
            first = first or other
        # One file says little about its folder: a chart with its own Redis is no variant of a `redis.yaml`.
        is_whole = len(other.installation.texts) <= 1
        if is_whole and variants.is_most(variants.alike(other.programs, piece.programs, is_same), other.programs):
            return other
    # Its workloads may have been taken one by one, as where each service has its own overlay.
    return first if variants.is_most(repeated, set(piece.programs)) else None


def _comparison(one: Installation, other: Installation) -> Callable[[Program, Program], bool] | None:
    """Returns how to recognise a workload of one in the other, or None if only the same name and namespace count."""
    if one.form is not other.form:
        return variants.is_named_alike
    if one.bases & other.bases:
        return variants.runs_the_same
    return None
