"""Takes from the installations in a folder a set that fits together.

They are looked at by rank: production, those without a mark, staging, development, and last examples and tests, which
count only if nothing else has a workload. Within a rank, the one with most workloads is first. Each is taken unless it
does not render or is a variant of one that was taken before. A base or a subchart is looked at only if all that
include it have failed.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

from cluster._base.errors import UsageError
from cluster._kubernetes.api.meta import Object
from cluster._survive.application.model import Manifest
from cluster._survive.phrases import listed
from cluster._survive.sources import kustomizations, variants
from cluster._survive.sources.charts import Helm
from cluster._survive.sources.installations import Form, Installation, Rank, find
from cluster._survive.sources.left_out import Account, Reason, Unusable
from cluster._survive.sources.manifest_files import Reading, read_found
from cluster._survive.sources.variants import Identity, Program, identity_of, is_workload

MOST_RENDERED = 40
"""The charts and kustomize folders that are rendered for one folder. Each takes up to a second, and a folder with more
is rather a collection than an application."""
_MOST_OFFERED = 10
_AT_ONE_TIME = 4


@dataclass(eq=False, slots=True)
class Piece:
    """What is taken or left out as a whole: a chart, a kustomize folder, or one file of plain manifests."""

    installation: Installation
    path: Path
    reading: Reading
    programs: list[Program] = field(default_factory=list)


class _Preference(NamedTuple):
    """Orders the installations of one rank, and the files of one folder. The least is looked at first."""

    ignores_values: bool
    fewer_workloads: int
    is_plain: bool
    """Plain manifests of the same size are often rendered from a chart, and may be out of date."""
    depth: int
    form: Form
    length: int
    """A longer name marks a variant, as `shop-ipv6.yaml` does beside `shop.yaml`."""
    path: Path


class Choice:
    """Chooses what is taken from a folder, and accounts for all that is in it."""

    def __init__(self, top: Path, helm: Helm, account: Account) -> None:
        self._top, self._helm, self._account = top, helm, account
        self._found = find(top, account)
        self._taken: list[Piece] = []
        self._objects: dict[Identity, tuple[Piece, Manifest]] = {}
        self._failed: dict[Installation, list[UsageError]] = {}
        self._broken = {file: [error] for file, error in self._found.undecodable.items()}
        self._overridden: list[str] = []
        self._rendered = 0

    def make(self) -> tuple[list[Piece], list[UsageError]]:
        """Returns the pieces that are tried together, and the errors of the charts that have failed.

        Raises UsageError if the folder holds too many charts and kustomize folders."""
        waiting = list(self._found.installations)
        while ready := [installation for installation in waiting if self._is_ready(installation)]:
            rank = min(installation.rank for installation in ready)
            turn = [installation for installation in ready if installation.rank is rank]
            waiting = [installation for installation in waiting if installation not in turn]
            # An application that does not render is an error. Its tests must not get an answer in its name.
            if rank is Rank.EXAMPLE and (self._has_workloads() or self._has_failed_application()):
                for installation in turn:
                    self._leave_out(installation, Reason.EXAMPLE)
            else:
                self._take_turn(turn)
        self._account_for_parts()
        self._refuse()
        self._remark()
        failed_charts = [installation for installation in self._failed if installation.form is Form.CHART]
        pieces = sorted(self._taken, key=lambda piece: (piece.path.parent, piece.path.name))
        return pieces, [error for chart in failed_charts for error in self._failed[chart]]

    def _is_ready(self, installation: Installation) -> bool:
        return all(outer in self._failed for outer in installation.included_by)

    def _has_workloads(self) -> bool:
        return any(piece.programs for piece in self._taken)

    def _has_failed_application(self) -> bool:
        return any(installation.rank is not Rank.EXAMPLE for installation in self._failed)

    def _take_turn(self, turn: list[Installation]) -> None:
        turn = [installation for installation in turn if not self._leave_out_other_environment(installation)]
        self._count([installation for installation in turn if installation.form is not Form.PLAIN])
        with ThreadPoolExecutor(_AT_ONE_TIME) as pool:
            renderings = list(pool.map(self._render, turn))
        offers = [
            self._pieces(installation, rendering) for installation, rendering in zip(turn, renderings, strict=True)
        ]
        for pieces in sorted(filter(None, offers), key=self._preference):
            if not self._leave_out_other_environment(pieces[0].installation):
                self._offer(pieces)

    def _count(self, rendered: list[Installation]) -> None:
        self._rendered += len(rendered)
        if self._rendered <= MOST_RENDERED:
            return
        paths = sorted((installation.path for installation in rendered), key=lambda path: (len(path.parts), path))
        text = f"it has {self._rendered} charts and kustomize folders to choose from, and the limit is {MOST_RENDERED}"
        remedy = f"name those of your application, such as {', '.join(map(str, paths[:_MOST_OFFERED]))}"
        raise UsageError(text, place=str(self._top), remedy=remedy)

    def _render(self, installation: Installation) -> Reading | UsageError | None:
        try:
            if installation.kustomization is not None:
                return installation.kustomization.read(self._helm.namespace)
            return self._helm.read(installation.path) if installation.form is Form.CHART else None
        except UsageError as error:
            return error

    def _pieces(self, installation: Installation, rendering: Reading | UsageError | None) -> list[Piece]:
        if rendering is None:
            return self._pieces_of_files(installation)
        if isinstance(rendering, UsageError):
            self._failed[installation] = [rendering]
            self._leave_out(installation, rendering.reason if isinstance(rendering, Unusable) else Reason.NOT_RENDERED)
            return []
        if rendering.errors:
            self._failed[installation] = rendering.errors
            self._leave_out(installation, Reason.BROKEN, rendering.errors[0].place)
            return []
        return [self._piece(installation, installation.path, rendering)]

    def _pieces_of_files(self, installation: Installation) -> list[Piece]:
        pieces = []
        for file, text in installation.texts.items():
            try:
                reading = read_found(text, file, self._helm.namespace)
            except UsageError as error:
                self._account.leave_out(file, error.reason if isinstance(error, Unusable) else Reason.NO_MANIFEST)
                continue
            if reading.errors:
                self._broken[file] = reading.errors
            else:
                pieces.append(self._piece(installation, file, reading))
        return pieces

    def _piece(self, installation: Installation, path: Path, reading: Reading) -> Piece:
        release = self._helm.release if installation.form is Form.CHART else ""
        workloads = filter(is_workload, (manifest.object for manifest in reading.manifests))
        return Piece(installation, path, reading, [variants.program_of(workload, release) for workload in workloads])

    def _preference(self, pieces: Sequence[Piece]) -> _Preference:
        installation = pieces[0].installation
        has_values = bool(self._helm.values or self._helm.settings)
        # A folder that has each workload in three variants is not three times as large.
        names = {program.name for piece in pieces for program in piece.programs}
        return _Preference(
            ignores_values=has_values and installation.form is not Form.CHART,
            fewer_workloads=-len(names),
            is_plain=installation.form is Form.PLAIN,
            depth=len(installation.path.parts),
            form=installation.form,
            length=len(str(pieces[0].path)),
            path=pieces[0].path,
        )

    def _offer(self, pieces: list[Piece]) -> None:
        """Takes or leaves out the pieces of one installation."""
        rivals = {piece: self._rival_of(piece) for piece in pieces}
        repeated = [program for piece in pieces if rivals[piece] for program in piece.programs]
        if variants.is_most(repeated, [program for piece in pieces for program in piece.programs]):
            # What only this variant has, such as its settings or a mock, does not belong to the one that was taken.
            first = next(filter(None, rivals.values()))
            self._leave_out(pieces[0].installation, Reason.VARIANT, first.path)
            return
        for piece in sorted(pieces, key=lambda piece: self._preference([piece])):
            if rival := self._rival_of(piece):  # it may be a file of the same folder
                self._account.leave_out(piece.path, Reason.VARIANT, rival.path)
            else:
                self._enter(piece)

    def _rival_of(self, piece: Piece) -> Piece | None:
        """Returns a piece that was taken, and that defines the same workloads or Services in another way."""
        is_copy = True
        for obj in _defining(piece):
            earlier = self._objects.get(identity_of(obj))
            if earlier is None:
                is_copy = False
            elif earlier[1].object != obj:
                return earlier[0]
        if is_copy and piece.installation.form is Form.PLAIN:
            return None  # its objects count once, and it may bring others
        return _variant_among(self._taken, piece)

    def _enter(self, piece: Piece) -> None:
        """Takes a piece, without the lesser objects, such as a Namespace, that an earlier piece has defined."""
        kept = []
        for manifest in piece.reading.manifests:
            identity = identity_of(manifest.object)
            owner, first = self._objects.setdefault(identity, (piece, manifest))
            if owner is piece:
                kept.append(manifest)
            elif first.object != manifest.object:
                self._overridden.append(f"{identity.kind} {identity.name} in {piece.path}")
        piece.reading.manifests[:] = kept
        self._taken.append(piece)
        self._account.was_read(piece.path)

    def _leave_out_other_environment(self, installation: Installation) -> bool:
        """Leaves out `dev` if `prod` beside it was taken, whatever its objects are called. Returns whether it did."""
        if not self._has_workloads():
            return False  # `prod` may hold only settings
        for key, environment in installation.environments.items():
            for piece in self._taken:
                if piece.installation.environments.get(key, environment) != environment:
                    self._leave_out(installation, Reason.VARIANT, piece.path)
                    return True
        return False

    def _leave_out(self, installation: Installation, reason: Reason, about: object = "") -> None:
        for path in installation.texts or [installation.path]:
            if path not in self._broken:
                self._account.leave_out(path, reason, about)

    def _account_for_parts(self) -> None:
        for piece in self._taken:
            for path in _with_kustomization_files(piece.path, *piece.installation.parts):
                self._account.was_read(path)
        # The outermost come first, so that a base is called a part of its overlay, and not the other way round.
        outermost = sorted(self._found.installations, key=lambda installation: len(installation.included_by))
        for installation in (*outermost, *self._found.components):
            if installation.form is Form.PLAIN:
                continue
            self._account.leave_out(installation.path, Reason.UNUSED)
            for path in _with_kustomization_files(installation.path, *installation.parts):
                self._account.leave_out(path, Reason.PART, installation.path)

    def _refuse(self) -> None:
        """Refuses the broken files among those that were taken, and all that is broken if no workload was taken."""
        folders = {piece.path.parent for piece in self._taken if piece.installation.form is Form.PLAIN}
        has_workloads = self._has_workloads()
        for file, errors in sorted(self._broken.items()):
            self._account.leave_out(file, Reason.BROKEN, errors[0].place)
            if file.parent in folders or not has_workloads:
                self._account.refusals += errors
        if not has_workloads:
            for errors in self._failed.values():
                self._account.refusals += errors

    def _remark(self) -> None:
        with_workloads = [piece for piece in self._taken if any(map(is_workload, _defining(piece)))]
        is_all_plain = all(installation.form is Form.PLAIN for installation in self._found.installations)
        is_all_taken = {piece.installation for piece in self._taken} == set(self._found.installations)
        if with_workloads and not (is_all_plain and is_all_taken):
            sizes = Counter(piece.installation for piece in with_workloads)
            names = list(dict.fromkeys(_name_of(piece, sizes[piece.installation]) for piece in with_workloads))
            self._account.remarks.append(f"The workloads were taken from {listed(names)}.")
        if self._overridden:
            names = list(dict.fromkeys(self._overridden))
            self._account.remarks.append(f"Left out, because an object of the same name was taken: {listed(names)}.")


def _name_of(piece: Piece, files: int) -> str:
    return str(piece.path) if files == 1 else f"the files in {piece.installation.path}/"


def _defining(piece: Piece) -> list[Object]:
    """Returns the objects that make a piece a part of one application: its workloads and Services."""
    objects = (manifest.object for manifest in piece.reading.manifests)
    return [obj for obj in objects if is_workload(obj) or obj["kind"] == "Service"]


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
    if _bases(one) & _bases(other):
        return variants.runs_the_same
    return None


def _bases(installation: Installation) -> set[Path]:
    if installation.kustomization is None:
        return set()
    return {installation.path.resolve(), *installation.kustomization.folders}


def _with_kustomization_files(*paths: Path) -> list[Path]:
    return [*paths, *filter(None, map(kustomizations.file_in, paths))]
