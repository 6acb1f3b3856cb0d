"""The files of docs/guides/test-a-database.md make a real Redis lose data, and the guide's change mends that."""

import re
from pathlib import Path

import pytest

from cluster.proc.volumes.servers import unavailable
from tests.proc.harness import Shell
from tests.proc.real_software import load_images

pytestmark = [pytest.mark.proc, pytest.mark.soak]
PAGE = (Path(__file__).parents[3] / "docs/guides/test-a-database.md").read_text()
FILES = dict(re.findall(r"`(\w+\.(?:py|yaml))`[^`]*\n```(?:python|yaml)\n(.*?)```", PAGE, re.DOTALL))


def play(folder, syncs, status):
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")
    shell = Shell(folder)
    shell.file("db.yaml", FILES["db.yaml"].replace('"no"', syncs))
    shell.file("client.py", FILES["client.py"])
    shell.file("power.yaml", FILES["power.yaml"].replace("type: set", "type: set, rate: 50") + "settle: 0s\n")
    load_images(folder, "power.yaml")
    return shell.run("run", "power.yaml", "--no-report", status=status)


def test_a_power_cut_loses_what_was_not_synced(tmp_path):
    printed = play(tmp_path, '"no"', status=1)
    assert re.search(r"VIOLATED  power: set: [1-9]\d* lost among \d+ elements", printed), printed
    assert re.search(r"power off worker-0: confirmed: .* volumes lost \d+ bytes \(/data/appendonlydir/", printed)
    assert "Log of pod default/db-0, container redis" in printed


def test_nothing_is_lost_if_every_write_is_synced(tmp_path):
    assert "HOLDS  power [application " in play(tmp_path, "always", status=0)
