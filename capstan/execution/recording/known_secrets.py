"""Finds the secret values that a run must mask: those of its scenario, and those that its cluster has besides."""

import asyncio
from contextlib import suppress
from dataclasses import replace

from capstan.execution.context import RunContext
from capstan.execution.recording.observer import Observer
from capstan.history.secrets.values import NOT_OF_HELM, Secrets
from capstan.scenario.model import Scenario
from capstan.workloads.secret_headers import secret_values
from cluster.base.errors import StatusError, UsageError

TIMEOUT = 2.0
"""Seconds by which an API that does not answer delays the end of a run."""


def of_scenario(scenario: Scenario) -> Secrets:
    """Returns the secret values in all fields of a scenario, with those of the manifests that it only names."""
    secrets = Secrets()
    # The file's text is no field of its own, and its comments would make secrets of ordinary words.
    secrets.add_records(replace(scenario, text=""))
    secrets.add_values(value for workload in scenario.workloads for value in secret_values(workload))
    return secrets


async def add_those_of_cluster(secrets: Secrets, context: RunContext, observer: Observer) -> None:
    """Adds the values of the Secrets and pods that charts and operators have made, or that the cluster had before."""
    if not context.has_apiservers:
        return
    if context.environment.name == "sim" and not context.is_shared:
        return  # it has only the scenario's, and a further request would change the run's digest
    for cluster in context.clusters():
        with suppress(StatusError, UsageError, OSError):  # TimeoutError is an OSError
            async with asyncio.timeout(TIMEOUT):
                listed = await (await cluster.client()).list("Secret", fields=NOT_OF_HELM)
            secrets.add_objects("Secret", listed["items"])
        secrets.add_objects("Pod", observer.in_cluster(cluster.cluster).objects("Pod"))
