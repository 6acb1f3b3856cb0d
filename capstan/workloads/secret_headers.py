"""Fills in the headers whose values a scenario takes from the environment, so that no file has to hold a token."""

import os

from capstan.scenario.model import Workload
from capstan.scenario.workloads.http_options import VARIABLE
from cluster.base.errors import UsageError


def secret_headers(workload: Workload) -> dict[str, str]:
    """Raises UsageError for a variable that is not set, or that is no line of text."""
    for name, value in _variables(workload).items():
        if not value or not value.isprintable():
            text = f"a header needs the variable {name}, which is {'not one line of text' if value else 'not set'}"
            raise UsageError(text, place=workload.place, remedy=f"export {name}=...")
    given = workload.options.get("secretHeaders", {})
    return {name: VARIABLE.sub(lambda found: os.environ[found[1]], str(text)) for name, text in given.items()}


def secret_values(workload: Workload) -> list[str]:
    """Returns what must be masked. A program may well log a token without the word Bearer before it."""
    return [part for value in _variables(workload).values() for part in (value, *value.split()[-1:])]


def _variables(workload: Workload) -> dict[str, str]:
    texts = map(str, workload.options.get("secretHeaders", {}).values())
    return {name: os.environ.get(name, "") for text in texts for name in VARIABLE.findall(text)}
