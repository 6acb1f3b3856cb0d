"""Reads and checks the value of `up --kubelet`."""

import json
from collections.abc import Mapping
from typing import Any

from capstan.output.notices import notice
from cluster.base.errors import UsageError
from cluster.config.spec import WORKER_CAPACITY

OPTION = "--kubelet"
HELP = "Settings of the kubelets as YAML, such as 'shutdownGracePeriod: 30s', or `none`."


def read(text: str) -> dict[str, Any]:
    """Raises UsageError, and warns of settings that have no effect."""
    if text in ("", "none"):
        return {}
    import yaml

    from cluster.api.kubelet_settings import idle_settings, settings_of

    try:
        stated = json.loads(json.dumps(yaml.safe_load(text)))  # a cluster's file has to hold them
    except yaml.YAMLError, TypeError, ValueError, RecursionError:
        stated = None
    if not isinstance(stated, dict):
        remedy = "such as '{shutdownGracePeriod: 30s, shutdownGracePeriodCriticalPods: 10s}'"
        raise UsageError(f"{text!r:.60} is no mapping in YAML", place=OPTION, remedy=remedy)
    try:
        settings_of(stated, WORKER_CAPACITY)
    except UsageError as error:
        raise UsageError(error.args[0], place=OPTION, remedy=error.remedy) from None
    for path, reason in idle_settings(stated):
        notice(f"warning: the kubelet's {path} has no effect, because {reason}")
    return stated


def as_word(settings: Mapping[str, Any]) -> str:
    """Returns the option's value for settings that a program gives as data. Raises UsageError."""
    try:
        return json.dumps(settings)
    except TypeError as error:
        raise UsageError(str(error), place="kubelet", remedy="use dicts, lists, texts and numbers") from None
