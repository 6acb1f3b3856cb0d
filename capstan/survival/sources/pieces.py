"""The pieces that were read in a folder, and which of them cannot be installed together."""

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import combinations
from pathlib import Path

from capstan.survival.application.model import DECISIVE_KINDS, field_at
from capstan.survival.phrases import grouped
from capstan.survival.sources import variants
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.installations import Form, Installation, clusters_of, environments_of
from capstan.survival.sources.manifest_files import Reading
from capstan.survival.sources.variants import Program, identity_of, is_workload
from cluster.api.meta import Object, name_of, namespace_of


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

    @property
    def is_extra(self) -> bool:
        """Whether it is a kustomize folder without anything that decides how an application survives."""
        is_decisive = any(obj["kind"] in DECISIVE_KINDS for obj in self.objects)
        return self.installation.kustomization is not None and not self.programs and not is_decisive

    @cached_property
    def programs(self) -> list[Program]:
        release = self.helm.release if self.helm else ""
        return [variants.program_of(obj, release) for obj in self.objects if is_workload(obj)]


def claims_of(pieces: Sequence[Piece], top: Path) -> dict[Path, dict[Hashable, object]]:
    """Returns what each piece defines, in the form that `alternatives` compares."""
    claims = {piece.path: dict(_own_claims(piece, top)) for piece in pieces}
    installations = list(grouped(pieces, lambda piece: piece.installation).values())
    for one in installations:
        if one[0].installation.form is Form.PLAIN:
            for piece in _whole_files(one):
                claims[piece.path]["folder", piece.path.parent] = piece.path
            continue
        for other in installations:
            if other is not one and _install_the_same(one, other):
                for piece in (*one, *other):
                    claims[piece.path][one[0], other[0]] = piece.installation
    return claims


def _own_claims(piece: Piece, top: Path) -> Iterator[tuple[Hashable, object]]:
    environments = environments_of(piece.path, top) | clusters_of(piece.path.relative_to(top))
    for obj in piece.objects:
        if is_workload(obj) or obj["kind"] in DECISIVE_KINDS:
            yield identity_of(obj), obj
            yield from environments.items()
        else:  # `issuer-prod.yaml` and `issuer-staging.yaml` are rivals only if they define one object
            yield from (((place, identity_of(obj)), obj) for place in environments)
        # All charts get one release, which would mix up the settings or the pods of two that rely on its name.
        if piece.helm and piece.helm.release in name_of(obj):
            yield identity_of(obj), obj
        if piece.helm and obj["kind"] == "Service" and (selector := field_at(obj, "spec", "selector")):
            yield (namespace_of(obj), str(sorted(selector.items()))), piece.programs


def _whole_files(files: Sequence[Piece]) -> list[Piece]:
    """Returns the files with workloads of a folder in which a file is an installation, and not a part of one.

    That shows where two files have several workloads in common."""
    names = [frozenset(identity_of(obj) for obj in file.objects if is_workload(obj)) for file in files]
    large = [own for own in names if len(own) > 1]
    if any(len(one & other) > 1 for one, other in combinations(large, 2)):
        return [file for file in files if file.programs]
    return []


def _install_the_same(rendered: Sequence[Piece], other: Sequence[Piece]) -> bool:
    """Returns whether two installations have one application, under other names or in other namespaces."""
    if rendered[0].installation.form is not other[0].installation.form:
        is_same = variants.is_named_alike
    elif rendered[0].installation.bases & other[0].installation.bases:
        is_same = variants.runs_the_same
    else:
        return False
    workloads = filter(is_workload, (obj for piece in other for obj in piece.objects))
    if all(obj in rendered[0].objects for obj in workloads):
        return False  # a copy counts once
    ours, theirs = ([program for piece in side for program in piece.programs] for side in (rendered, other))
    if is_same is variants.is_named_alike and variants.have_the_same_roles(ours, theirs):
        return True
    return variants.are_most_alike(ours, theirs, is_same) or variants.are_most_alike(theirs, ours, is_same)
