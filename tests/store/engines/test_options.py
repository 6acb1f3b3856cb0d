"""No engine accepts an option and then ignores it."""

import json
from dataclasses import fields
from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS
from capstan.scenario import files
from capstan.scenario.cluster_options.upstream import camel_case
from capstan.scenario.sections import STORE_OPTIONS
from cluster.base.errors import UsageError
from cluster.config.spec import ALL_STORE_FLAGS, ENGINES, ETCD_OPTIONS, RAFTOS_REPAIRS, REPAIRED_RAFTOS
from store.config import Config
from store.engines.raftos_repaired.config import Config as RaftosConfig

READ_BY = {
    "raft": {field.name for field in fields(Config)},
    REPAIRED_RAFTOS: {field.name for field in fields(RaftosConfig)},
    "etcd": set(ETCD_OPTIONS),
    "eventual": {"show"},
}
"""The options that the members of an engine read. Those of the other engines read none."""


@pytest.mark.parametrize("engine", ENGINES)
def test_an_option_that_the_engine_does_not_read_is_refused(engine):
    unread = {*STORE_OPTIONS, *RAFTOS_REPAIRS, "write_quorum"} - READ_BY.get(engine, set())
    for name in sorted(unread):
        options = {camel_case(name): True if name in ALL_STORE_FLAGS else 2}
        text = json.dumps(
            {"capstan": 1, "cluster": {"profile": "fast", "only": "store", "engine": engine, "options": options}}
        )
        with pytest.raises(UsageError, match=f"has no option '{camel_case(name)}'"):
            files.parse(text, "options", Path.cwd(), CHECKS, ())
