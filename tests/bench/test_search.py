"""`bench search`: which mistakes it takes, and how it counts. Nothing here says how fast."""

import json

import pytest

from bench.rows import Options
from bench.search import run
from capstan.cli.main import main
from cluster.base.errors import UsageError


def test_an_unknown_mistake_is_refused():
    with pytest.raises(UsageError, match="there is no algorithm or mistake 'forget-votes'"):
        run(Options(only=("raft", "forget-votes")))


@pytest.mark.soak
@pytest.mark.proc
def test_the_command_hunts_a_named_mistake_in_both_ways(capsys):
    main(["bench", "search", "--only", "no-wait-after-restart", "-o", "json"])
    rows = {row["what"]: row for row in json.loads(capsys.readouterr().out)}
    assert rows["mistakes found"]["value"] == 100
    assert rows["lease_lock/no-wait-after-restart"]["peer"] > 0
    assert rows["steps of a shrunk finding"]["value"] >= 2
