"""Finds the *documents* of a trial, which are the files that its scenario's reader opens: samples, manifests and so on.

The reader's own record names them, so a new kind of document travels with a lab as soon as the reader knows it.
"""

from collections.abc import Callable, Iterable, Mapping
from io import BytesIO
from pathlib import Path

from capstan.scenario.model import Scenario
from cluster.base.documents.reader import read_stream
from cluster.base.errors import UsageError
from cluster.base.files.inputs import Inputs


class TrialInputs(Inputs):
    """Records what one trial reads of the inputs that all trials of a lab share."""

    def __init__(self, shared: Inputs) -> None:
        super().__init__(shared.folder)
        self._shared = shared

    def document(self, path: Path, most: int) -> bytes | None:
        data = self.documents[str(path.absolute())] = self._shared.document(path, most)
        return data

    def listing(self, path: Path, files_in: Callable[[Path], Iterable[Path]]) -> list[Path] | None:
        return self._shared.listing(path, files_in)


def opened_by(scenario: Scenario) -> Mapping[Path, bytes]:
    """The record also has the places in which the reader has looked in vain."""
    return {Path(name): data for name, data in scenario.inputs.documents.items() if data is not None}


def documents_of(scenario: Scenario, folder: Path) -> dict[str, str]:
    """Returns the texts of those that can travel, by their paths in the scenario's folder."""
    return {
        path.relative_to(folder.absolute()).as_posix(): read_stream(BytesIO(data), str(path))
        for path, data in opened_by(scenario).items()
        if _can_travel(path, folder)
    }


def require_portable(scenario: Scenario, folder: Path) -> None:
    """Raises UsageError for a document that would be missing on another machine."""
    for path in opened_by(scenario):
        if not _can_travel(path, folder):
            remedy = "put it beside the scenario, or into a folder there whose name begins with no dot"
            raise UsageError(f"{path} cannot travel with a lab", place=scenario.place, remedy=remedy)


def _can_travel(path: Path, folder: Path) -> bool:
    """`..` leads out of the folder, and a zip for Gradescope leaves out the other names that begin with a dot."""
    base = folder.absolute()
    return path.is_relative_to(base) and not any(part.startswith(".") for part in path.relative_to(base).parts)
