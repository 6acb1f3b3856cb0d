"""Reads and checks the value of `up --scheduler-config`."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from capstan.output.notices import notice
from cluster.api.scheduling.configuration import profiles_of
from cluster.api.scheduling.profiles import DEFAULT_NAME
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec

OPTION = "--scheduler-config"


def read(value: str) -> dict[str, Any]:
    """Returns the configuration in a file, or in the value itself if that begins with a brace. Raises UsageError."""
    if value in ("", "none"):
        return {}
    from capstan.scenario.cluster_options.scheduler_file import read_text
    from cluster.base.documents import reader

    return read_text(value, OPTION) if value.startswith("{") else read_text(reader.read_text(Path(value)), value)


def as_word(document: Mapping[str, Any]) -> str:
    """Returns the option's value for a configuration that a program gives as data. Raises UsageError."""
    profiles_of(document, "scheduler_config")
    try:
        return json.dumps(document) if document else "none"
    except TypeError as error:
        raise UsageError(str(error), place="scheduler_config", remedy="use dicts, lists, texts and numbers") from None


def check(spec: ClusterSpec) -> None:
    """Raises UsageError for a saved configuration that is damaged, and warns if ordinary pods would get no node."""
    if DEFAULT_NAME not in profiles_of(spec.scheduler_config, f"the saved {OPTION}"):
        notice(
            f"warning: there is no profile {DEFAULT_NAME}, so pods that name no scheduler stay Pending, kube-dns too"
        )
