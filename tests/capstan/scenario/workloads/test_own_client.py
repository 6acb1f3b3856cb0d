"""The field `client` of a workload: what the reader refuses, and that the writer and the schema agree with it."""

import re
from pathlib import Path

import jsonschema
import pytest
import yaml

from capstan.checkers.registry import CHECKS
from capstan.execution.context import SIM, cluster_spec
from capstan.execution.runner import simulate
from capstan.scenario.generated.json_schema import schema
from capstan.scenario.reader import read
from capstan.scenario.semantics import possible_worlds
from capstan.scenario.workloads import own_client
from capstan.scenario.workloads.ready_clients import READY_CLIENTS
from capstan.scenario.writer import dump
from capstan.workloads.own import process as own_process
from capstan.workloads.registry import find_workload
from cluster.base.errors import UsageError


def scenario(workload, more="", folder=None):
    return read(f"capstan: 1\nworkload: {workload}\nchecks: [lost-writes]\n{more}", "s.yaml", folder, CHECKS)


@pytest.mark.slow
@pytest.mark.parametrize(
    "client",
    [
        "{use: postgres, env: {PGPORT: 5432, POSTGRES_URL: '', PGPASSWORD: yes}, within: 5s}",
        "{command: [python3, 'my client.py', 007], pod: 'pods:app=c', container: main}",
    ],
)
def test_it_is_written_as_it_was_read(client, tmp_path):
    first = scenario(f"{{type: append, client: {client}}}", folder=tmp_path)
    own = first.workloads[0].client
    assert own.folder == str(tmp_path)
    assert own.command[2:] == ("007",) or own.env == {"PGPORT": "5432", "POSTGRES_URL": "", "PGPASSWORD": "yes"}
    assert read(dump(first), "s.yaml", None, CHECKS).workloads[0].client == own
    jsonschema.validate(yaml.safe_load(dump(first)), schema(CHECKS))


@pytest.mark.parametrize(
    ("fields", "more", "said"),
    [
        ("client: redis", "", "such as {use: redis}"),
        ("client: {}", "", "either `command`, `use` or `hosts`"),
        ("client: {use: redis, command: [x]}", "", "either `command`, `use` or `hosts`"),
        ("client: {use: postgresql}", "", "postgres"),
        ("client: {command: python3 client.py}", "", "such as [python3, client.py]"),
        ("client: {command: []}", "", "begins with a program"),
        ('client: {command: ["a\\0b"]}', "", "zero byte"),
        ("client: {command: [x], env: [A=b]}", "", "such as {HOST: db}"),
        ("client: {command: [x], env: {A: [b]}}", "", "put it in quotes"),
        ("client: {command: [x], env: {CAPSTAN_CLIENT: 1}}", "", "set by Capstan"),
        ("client: {use: postgres, env: {ISOLATON: a}}", "", "did you mean 'POSTGRES_ISOLATION'?"),
        ("client: {use: postgres, env: {URL: a}}", "", "did you mean 'POSTGRES_URL'?"),
        ("client: {use: postgres, env: {PGPASWORD: a}}", "", "did you mean 'PGPASSWORD'?"),
        ("client: {use: redis, env: {REDIS_SENTINEL: a}}", "", "did you mean 'REDIS_SENTINELS'?"),
        ("client: {use: redis, env: {PGPASSWORD: a}}", "", "one of REDIS_URL, REDIS_SENTINELS, REDIS_MASTER"),
        ("client: {use: redis, env: [a]}", "", "such as {HOST: db}"),
        ("client: {command: [x], environment: {}}", "", "environment"),
        ("client: {command: [x], container: main}", "", "`container` needs `pod`"),
        ("client: {command: [x], pod: worker-0}", "", "names no pods"),
        ("client: {use: redis, pod: 'pod:c'}", "", "a ready client cannot run in a pod"),
        ("at: worker-0, client: {command: [x], pod: 'pod:c'}", "", "either in a `pod` or `at` a machine"),
        ("clients: 65, client: {command: [x]}", "", "at most 64"),
        ("client: {command: [x]}", "worlds: [sim]", "the simulator runs none"),
        ("client: {command: [x]}", "cluster: {only: store}", "workers run real pods"),
        ("client: {command: [x]}", "workloads: register", "give it a `name`"),
    ],
)
def test_a_mistake_is_named_with_its_place(fields, more, said):
    with pytest.raises(UsageError) as raised:
        scenario(f"{{type: register, {fields}}}", more)
    assert "s.yaml:2" in str(raised.value)
    assert said in str(raised.value)


def test_other_types_have_no_client():
    with pytest.raises(UsageError, match="workload keyspace cannot have a client"):
        scenario("{type: keyspace, client: {command: [x]}}")


def test_the_simulator_refuses_it():
    own = scenario("{type: register, client: {command: [x]}}")
    assert possible_worlds(own) == ("proc",)
    with pytest.raises(UsageError, match=r"the simulator runs none.*--world proc"):
        simulate(own, 0)


def test_a_missing_library_names_its_extra(monkeypatch):
    monkeypatch.setattr(own_client, "find_spec", lambda library: None)
    own = scenario("{type: register, client: {use: etcd}}")
    with pytest.raises(UsageError, match=r"pip install 'etcd3gw>=2\.8\.0'"):
        find_workload(own.workloads[0], own, "proc")


@pytest.mark.parametrize("use", READY_CLIENTS)
def test_the_listed_variables_are_those_that_the_client_reads(use):
    source = Path(own_process.__file__).with_name("clients").joinpath(f"{use}_client.py").read_text()
    assert set(re.findall(r'environ\.get\("(\w+)"', source)) == set(READY_CLIENTS[use].variables)


def test_a_ready_client_does_not_inherit_its_variables(monkeypatch):
    monkeypatch.setenv("REDIS_URL", "redis://production")
    for client, inherited in (("{use: redis}", None), ("{command: [x]}", "redis://production")):
        own = scenario(f"{{type: register, client: {client}}}")
        request = own_process.on_machine(own.workloads[0].client, cluster_spec(own, SIM), "", {"REDIS_MASTER": "a"})
        assert (request.env.get("REDIS_URL"), request.env["REDIS_MASTER"]) == (inherited, "a")
