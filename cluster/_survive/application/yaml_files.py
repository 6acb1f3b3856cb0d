"""Writes objects and scenarios as YAML."""

from collections.abc import Mapping
from typing import Any

import yaml

from cluster._base.documents.dumper import Dumper

OBJECTS = "application.yaml"


def to_yaml(*documents: Mapping[str, Any]) -> str:
    return str(yaml.dump_all(documents, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=120))
