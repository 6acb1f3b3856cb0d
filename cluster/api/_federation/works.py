"""The definitions of a hub's kinds for works."""

from __future__ import annotations

from cluster.api._federation import names
from cluster.api._federation._definition import definition
from cluster.api.apiextensions._schema_parts import _object
from cluster.api.meta import Object

_ANY = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


def definitions() -> list[Object]:
    return [
        definition(key, _object(spec=_ANY, status=_ANY))
        for key in (names.OVERRIDE_POLICY, names.CLUSTER_OVERRIDE_POLICY, names.WORK)
    ]
