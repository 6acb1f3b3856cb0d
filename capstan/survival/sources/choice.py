"""Reads the installations in a folder, and takes all of them if they fit together. Otherwise the user has to choose.

Examples and tests count only if nothing else has a workload. A base or a subchart is read only if none that includes it
has rendered. What fails counts as an unread part of the application.
"""

from collections.abc import Hashable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from capstan.survival.phrases import distinct
from capstan.survival.sources import alternatives, chart_remedies, kustomizations, templates, variants
from capstan.survival.sources.alternatives import Alternative, Undecided
from capstan.survival.sources.charts import Helm
from capstan.survival.sources.installations import Form, Found, Installation, Rank, environments_of
from capstan.survival.sources.left_out import Account, Reason, Unusable
from capstan.survival.sources.manifest_files import Reading, read_found
from capstan.survival.sources.pieces import Piece, claims_of
from capstan.survival.sources.variants import Identity, identity_of
from cluster.api.meta import Object
from cluster.base.errors import UsageError
from cluster.base.wording import listed

MOST_RENDERED = 40
"""The charts and kustomize folders that are rendered for one folder. Each takes up to a second, and a folder with more
is rather a collection than an application."""
_AT_ONE_TIME = 4


class _Failure(NamedTuple):
    """A chart, a kustomize folder or a file that gives no objects. `about` fills the gap in the reason's words."""

    installation: Installation
    path: Path
    reason: Reason
    errors: list[UsageError]
    about: object = ""


class Choice:
    """Takes what a folder has to install, and accounts for all that is in it."""

    def __init__(self, top: Path, helm: Helm, account: Account, found: Found, *, is_rest: bool = False) -> None:
        """If `found` `is_rest`, the folder has declared an application besides."""
        self._is_rest = is_rest
        self._top, self._helm, self._account = top, helm, account
        self._found = found
        self._pieces: list[Piece] = []
        self._failures: list[_Failure] = []
        self._failed: list[Installation] = []
        """The charts and kustomize folders among the failures."""
        self._passed: set[Installation] = set()
        """The installations that are excluded, or were not chosen."""

    def make(self) -> tuple[list[Piece], list[UsageError]]:
        """Returns the pieces that are tried together, and the errors of the charts that have failed.

        Raises Undecided if they do not fit together, or if there is too much to render."""
        installations = self._found.installations
        examples = [each for each in installations if each.rank is Rank.EXAMPLE]
        self._read_in_turns([each for each in installations if each.rank is not Rank.EXAMPLE])
        if self._has_workloads() or any(map(_may_have_workloads, self._failures)):
            for path in (path for each in filter(self._is_ready, examples) for path in each.texts or [each.path]):
                self._account.leave_out(path, Reason.EXAMPLE)
        else:
            self._read_in_turns(examples)
        self._pieces.sort(key=lambda piece: (piece.path.parent, piece.path.name))
        self._drop_repeated()
        # Of a base that fails with its overlay, only the overlay is reported.
        unread = [each for each in self._failures if set(each.installation.included_by).isdisjoint(self._failed)]
        self._account_for_unread(unread)
        self._account_for_parts()
        errors = [error for each in unread if each.installation.form is Form.CHART for error in each.errors]
        return self._pieces, errors

    def _has_workloads(self) -> bool:
        return any(piece.programs for piece in self._pieces)

    def _read_in_turns(self, waiting: list[Installation]) -> None:
        while ready := dict.fromkeys(filter(self._is_ready, waiting)):
            waiting = [installation for installation in waiting if installation not in ready]
            self._take_turn({path: installation for installation in ready for path in self._wanted(installation)})
            self._check_fit(failure.path for failure in self._failures if _may_have_workloads(failure))

    def _is_ready(self, installation: Installation) -> bool:
        outers = [outer for outer in installation.included_by if outer not in self._passed]
        if not outers:
            return not installation.included_by
        return all(outer in self._failed for outer in outers)

    def _wanted(self, installation: Installation) -> list[Path]:
        """Returns the paths to read, and accounts for the others."""
        paths = []
        for path in installation.texts or [installation.path]:
            results = templates.results_of(path) if templates.is_template(path) else ()
            if result := next(filter(installation.texts.__contains__, results), None):
                self._account.leave_out(path, Reason.FILLED_IN, result)
            elif not self._account.leave_out_unwanted(path):
                paths.append(path)
        if not paths:
            self._passed.add(installation)
        return paths

    def _take_turn(self, turn: dict[Path, Installation]) -> None:
        self._count(turn)
        with ThreadPoolExecutor(_AT_ONE_TIME) as pool:
            outcomes = list(pool.map(self._read, turn.values(), turn))
        for outcome in outcomes:
            if isinstance(outcome, Piece):
                self._pieces.append(outcome)
            else:
                self._fail(outcome)

    def _check_fit(self, unknown: Iterable[Path]) -> None:
        """Raises Undecided if there are rivals. Of the `unknown` paths, only the names can show that."""
        claims = claims_of(self._pieces, self._top)
        for path in unknown:
            claims[path] = dict[Hashable, object](environments_of(path, self._top))
        unread = {failure.path for failure in self._failures}
        extras = {piece.path for piece in self._pieces if piece.is_extra}
        alternatives.check(self._top, claims, needs_top=self._is_rest, unread=unread, extras=extras)

    def _count(self, turn: dict[Path, Installation]) -> None:
        paths = [path for path, installation in turn.items() if installation.form is not Form.PLAIN]
        if len(paths) <= MOST_RENDERED:
            return
        self._check_fit(turn)  # one environment may be within the limit
        found = [Alternative(str(path), frozenset([str(path)]), path, files=[path]) for path in paths]
        raise Undecided(found, self._top)

    def _read(self, installation: Installation, path: Path) -> Piece | _Failure:
        try:
            if installation.form is Form.CHART:
                reading, helm = chart_remedies.read(self._helm, path)
            else:
                reading, helm = self._reading(installation, path), None
        except Unusable as error:
            return _Failure(installation, path, error.reason, [error])
        except UsageError as error:
            reason = Reason.BROKEN if installation.form is Form.PLAIN else Reason.NOT_RENDERED
            return _Failure(installation, path, reason, [error], error.place)
        if reading.errors:
            return _Failure(installation, path, Reason.BROKEN, reading.errors, reading.errors[0].place)
        return Piece(installation, path, reading, helm)

    def _reading(self, installation: Installation, path: Path) -> Reading:
        if installation.kustomization is not None:
            return installation.kustomization.read(self._helm.namespace, capabilities=self._helm.capabilities)
        text = installation.texts[path]
        if isinstance(text, UsageError):
            raise text
        return read_found(text, path, self._helm.namespace)

    def _fail(self, failure: _Failure) -> None:
        installation = failure.installation
        if failure.reason in (Reason.NO_MANIFEST, Reason.OTHER_TOOL, Reason.PATCH):
            self._account.leave_out(failure.path, failure.reason)
            return
        if installation.kustomization and kustomizations.Kustomizations().makes_only_secrets(failure.path):
            self._account.leave_out(failure.path, Reason.ONLY_SECRETS)  # the runs have stand-ins for them
            return
        self._failures.append(failure)
        if installation.form is not Form.PLAIN:
            self._failed.append(installation)

    def _drop_repeated(self) -> None:
        """Keeps a lesser object, such as a Namespace, in the piece with most workloads, or else the shortest path."""
        firsts: dict[Identity, tuple[Piece, Object]] = {}
        overridden = []
        for piece in sorted(self._pieces, key=lambda piece: (-len(piece.programs), len(str(piece.path)))):
            kept = []
            for manifest in piece.reading.manifests:
                identity = identity_of(manifest.object)
                owner, first = firsts.setdefault(identity, (piece, manifest.object))
                if owner is piece:
                    kept.append(manifest)
                elif first != manifest.object:
                    overridden.append(f"{identity.kind} {identity.name} in {piece.path}")
            piece.reading.manifests[:] = kept
        if names := listed(distinct(overridden)):
            self._account.remarks.append(f"Left out, because an object of the same name was taken: {names}.")

    def _account_for_unread(self, unread: list[_Failure]) -> None:
        """Refuses the broken files among those that were taken, and all that has failed if no workload was taken."""
        folders = {piece.path.parent for piece in self._pieces if piece.installation.form is Form.PLAIN}
        for failure in sorted(unread, key=lambda failure: failure.path):
            self._account.leave_out(failure.path, failure.reason, failure.about, failure.errors[0])
            if self._is_rest:
                continue
            is_file = failure.installation.form is Form.PLAIN
            if is_file and failure.reason is not Reason.BROKEN:
                continue
            if not self._has_workloads() or (is_file and failure.path.parent in folders):
                self._account.refusals += failure.errors

    def _account_for_parts(self) -> None:
        for piece in self._pieces:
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


def _may_have_workloads(failure: _Failure) -> bool:
    text = failure.installation.texts.get(failure.path)
    return text is None or variants.workloads_written_in(str(text)) > 0


def _with_kustomization_files(*paths: Path) -> list[Path]:
    return [*paths, *filter(None, map(kustomizations.file_in, paths))]
