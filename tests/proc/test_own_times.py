"""Real processes add the latency and the time of a sync that a scenario states, and say so."""

import json

import pytest

import capstan
from tests.scenarios.test_own_times import HOSTS

pytestmark = pytest.mark.proc


def run(folder, **fields):
    file = folder / "times.yaml"
    file.write_text(
        json.dumps(
            {
                "capstan": 1,
                "duration": 2,
                "settle": 0,
                "checks": ["steady-state"],
                **fields,
            }
        )
    )
    return capstan.run(file, world="proc", out=folder / "run")


def test_messages_take_at_least_the_latency_and_keep_their_order(tmp_path):
    (tmp_path / "hosts.py").write_text(HOSTS)
    added = {"peer": {"run": "hosts.py:run", "count": 2}}
    result = run(tmp_path, cluster={"only": "hosts", "add": added, "latency": "20ms..60ms"})
    got = [json.loads(row["facts"]) for row in result.rows("decisions") if row["host"] == "peer-1"]
    assert got
    assert [each["number"] for each in got] == sorted(each["number"] for each in got)
    assert min(each["seconds"] for each in got) >= 0.019
    assert "real processes add the stated times (`latency`)" in (tmp_path / "run/run.json").read_text()


def test_a_write_takes_at_least_the_time_of_a_sync(tmp_path):
    workload = {"type": "register", "clients": 1, "options": {"reads": "0%", "writes": "100%", "swaps": "0%"}}
    result = run(
        tmp_path, cluster={"profile": "fast", "only": "store", "masters": 1, "syncTime": "30ms"}, workload=workload
    )
    writes = [row for row in result.rows("operations") if row["function"] == "write" and row["outcome"] == "ok"]
    assert min(row["latency"] for row in writes) >= 0.029
