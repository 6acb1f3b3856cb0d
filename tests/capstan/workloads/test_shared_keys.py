"""A register workload can use the keys of another one."""

import pytest
import yaml

from capstan.execution.runner import simulate
from capstan.scenario import files
from cluster.base.errors import UsageError


def scenario(keys_of="writers", cluster=None, **fields):
    writers = {"type": "register", "name": "writers", "options": {"reads": 0, "swaps": 0}}
    readers = {"type": "register", "name": "readers", "options": {"writes": 0, "swaps": 0, "keysOf": keys_of}}
    data = {
        "capstan": 1,
        "cluster": {"profile": "fast", **(cluster or {"only": "store", "masters": 1})},
        "duration": 1,
        "settle": 0,
    }
    data |= {"workloads": [writers, readers | fields], "checks": ["linearizable"]}
    return files.parse(yaml.safe_dump(data), "s.yaml")


@pytest.mark.parametrize(("keys_of", "shared"), [("writers", True), ("", False)])
def test_readers_see_what_another_workload_writes(keys_of, shared):
    reads = [o for o in simulate(scenario(keys_of), 0).operations if o.workload == "readers"]
    assert reads
    assert any(o.result is not None for o in reads) is shared


@pytest.mark.parametrize(
    ("fields", "why"),
    [
        ({"keys_of": "writer"}, "no other register workload 'writer' .*did you mean 'writers'"),
        ({"keys_of": "readers"}, "no other register workload 'readers'"),
        ({"keys": 5}, "another number of keys; keys: 2"),
        (
            {"client": {"use": "etcd"}, "cluster": {"profile": "fast", "workers": 1}},
            "only one of this workload and 'writers'",
        ),
    ],
)
def test_keys_that_cannot_be_shared_are_refused(fields, why):
    with pytest.raises(UsageError, match=why):
        scenario(**fields)
