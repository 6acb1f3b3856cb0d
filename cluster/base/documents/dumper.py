"""YAML that is read back as it was written, by kubectl and by readers of YAML 1.1."""

from typing import Any

import yaml

from cluster.base.documents import scalars
from cluster.base.documents.composer import STR


class Dumper(yaml.SafeDumper):
    """No anchors; several lines as a block; quotes around a text such as `y` or `1e3`."""

    def ignore_aliases(self, data: Any) -> bool:
        return True


def _text(dumper: Dumper, value: str) -> yaml.Node:
    if not isinstance(scalars.resolve(value), str) or any(c in value for c in "\x85\u2028\u2029"):
        return dumper.represent_scalar(STR, value, style='"')
    return dumper.represent_scalar(STR, value, style="|" if "\n" in value else None)


Dumper.add_representer(str, _text)
