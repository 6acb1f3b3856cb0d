"""The tables of a run with their secret values masked, as `capstan export` writes them and own checks get them."""

from collections.abc import Iterator

from capstan.checkers.object_checks import observer_events
from capstan.execution.recording import known_secrets
from capstan.history.run import Run
from capstan.history.secrets.values import Secrets
from capstan.report.rows import Table
from capstan.scenario.model import Scenario
from cluster.base.files.spreadsheet import Row


def masked_rows(run: Run, table: Table, scenario: Scenario | None) -> Iterator[Row]:
    """Returns the rows of one table. The `scenario` knows the secret values of the manifests that it names."""
    secrets = Secrets() if scenario is None else known_secrets.of_scenario(scenario)
    secrets.add_file(run.scenario)
    secrets.add_objects("Pod", (event.object for event in observer_events(run, "Pod") if event.type == "ADDED"))
    return table.rows(run.for_showing(), secrets)
