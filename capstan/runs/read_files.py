"""Lists the files that a command reads when it is given a scenario or a run, so that no result replaces one."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from capstan.execution.recording import run_directory
from capstan.scenario import files
from capstan.scenario.model import Scenario
from capstan.scenario.workloads.program_files import at_start
from cluster.base.errors import UsageError
from cluster.base.files.overwriting import files_below


def files_of_scenario(scenario: Scenario) -> Iterator[Path]:
    """Yields the manifests, samples, charts and code that a scenario names."""
    documents = [name for name, data in scenario.inputs.documents.items() if data is not None]
    yield from map(Path, (*documents, *at_start(scenario).inputs.program_files()))


def files_of_run(folder: Path) -> Iterator[Path]:
    """Yields the record in a run's folder, without the page, and the scenario that the run was made from."""
    for name in run_directory.NAMES:
        if name != run_directory.REPORT:
            yield from files_below(folder / name)
    with suppress(UsageError):  # the scenario may be gone, or may have changed since
        if named := run_directory.scenario_path(folder):
            yield Path(named)
            yield from files_of_scenario(files.load(named))
