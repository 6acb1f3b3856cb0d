"""A password is known wherever the schema of scenarios lets it stand, and the filter leaves all else as it is."""

import json
import shutil
import stat

import pytest
import yaml

import capstan
from capstan.checkers.registry import CHECKS
from capstan.cli.main import main
from capstan.cli.terminal import may_hold_secret
from capstan.execution.recording import known_secrets
from capstan.history.secrets.values import Secrets
from capstan.output.output_filter import OutputFilter
from capstan.output.private_files import write_unmasked
from capstan.scenario import files
from capstan.scenario.actions import ACTIONS
from capstan.scenario.generated.json_schema import schema
from capstan.scenario.model import CheckSpec, Step, Workload
from capstan.scenario.sections import WORKLOADS
from cluster.base import secret_notes
from tests.proc.secrets.marks import FILES, MARK, marks_in

SCHEMA = schema(CHECKS)
ITEM, ANY_KEY = 0, "east"
WITH_FIXED_KEYS = {"featureGates", "capacity", "kubelet", "latency", "options", "replace", "scheduler", "syncTime"}
"""The schema leaves these mappings of `cluster` open, but the reader takes only the keys that it knows."""


def places(part, path=(), seen=()):
    """Yields the path of each free text and each open mapping, with a password in the form that fits there."""
    if "$ref" in part:
        if (name := part["$ref"].rpartition("/")[2]) not in seen:
            yield from places(SCHEMA["definitions"][name], path, (*seen, name))
        return
    for choice in (*part.get("anyOf", ()), *part.get("oneOf", ()), *part.get("allOf", ())):
        yield from places(choice, path, seen)
    types, others = part.get("type", ()), part.get("additionalProperties", True)
    if "string" in types and not {"enum", "pattern", "const"} & set(part):
        yield path, f"password={MARK}"
    if "object" in types and others is True:
        yield path, {"password": MARK}
    below = {**part.get("properties", {}), ITEM: part.get("items"), ANY_KEY: others}
    for key, inner in below.items():
        if isinstance(inner, dict):
            yield from places(inner, (*path, key), seen)


def with_value(path, value):
    for key in reversed(path):
        value = [value] if key == ITEM else {key: value}
    return {"capstan": 1, **value}


PLACES = list({(path, str(value)): (path, value) for path, value in places(SCHEMA)}.values())


def marked_keys(data):
    if isinstance(data, list):
        return set().union(*map(marked_keys, data))
    if not isinstance(data, dict):
        return set()
    return {key for key, value in data.items() if MARK in str(value) or "${TOKEN}" in str(value)} | marked_keys(
        list(data.values())
    )


def test_the_marked_scenarios_fill_every_open_mapping_of_the_schema():
    filled = marked_keys([yaml.safe_load((FILES / name).read_text()) for name in ("whole.yaml", "real.yaml")])
    offered = {[key for key in path if key not in (ITEM, ANY_KEY)][-1] for path, value in PLACES if type(value) is dict}
    assert len(offered) > 15
    assert offered - filled <= WITH_FIXED_KEYS


@pytest.mark.parametrize("key", sorted(WITH_FIXED_KEYS))
def test_a_mapping_with_fixed_keys_takes_no_password(key):
    with pytest.raises(capstan.UsageError):
        files.parse(json.dumps(with_value(("cluster", key), {"password": MARK})), "made.yaml")


@pytest.mark.parametrize("name", ["whole.yaml", "real.yaml"])
def test_a_scenario_knows_every_mark_of_its_file_and_its_manifests(name, monkeypatch):
    monkeypatch.setenv("TOKEN", f"{MARK}-environment")
    marks = marks_in((FILES / name).read_text() + (FILES / "app.yaml").read_text())
    secrets = known_secrets.of_scenario(files.load(FILES / name, CHECKS))
    assert len(marks) > 15
    assert {mark for mark in marks if secrets.in_text(mark) != "***"} == set()


def records_with(value):
    """Yields each field of an action, a check or a workload by its name, and a record with this value there."""
    for action, spec in ACTIONS.items():
        yield from ((f"{action}.{name}", Step("", action, {name: value})) for name in spec.fields)
    for check, spec in CHECKS.items():
        yield from ((f"{check}.{name}", CheckSpec("", check, {name: value})) for name in spec.options)
    for kind, spec in WORKLOADS.items():
        yield from ((f"{kind}.{name}", Workload("", kind, options={name: value})) for name in spec.options)


def fields_that_mask(value, word):
    found = set()
    for name, record in records_with(value):
        secrets = Secrets()
        secrets.add_records(record)
        if secrets.in_text(word) != word:
            found.add(name)
    return found


@pytest.mark.slow
@pytest.mark.parametrize("value", ["maintenance", ("maintenance",), "maintenance=true"])
def test_no_field_of_ours_makes_a_secret_of_a_plain_word(value):
    assert fields_that_mask(value, f"{value} maintenance") == set()


@pytest.mark.slow
@pytest.mark.parametrize("value", [f"password={MARK}", {"apiKey": MARK}, {"signing": {"key": MARK}}])
def test_a_password_is_found_in_each_field_of_ours(value):
    assert fields_that_mask(value, MARK) == dict(records_with(value)).keys() > {"taint.key"}


def test_the_key_among_a_hosts_arguments_is_secret_and_that_of_a_taint_is_not(tmp_path):
    (tmp_path / "h.py").write_text("async def run(host, key): pass")
    cluster = {"add": {"mine": {"run": "h.py:run", "args": {"key": MARK}}}}
    timeline = [{"taint": "worker-1", "key": "maintenance"}, {"taint": "worker-0"}]
    scenario = {"capstan": 1, "cluster": cluster, "timeline": timeline, "checks": ["faults-hit"]}
    (tmp_path / "s.yaml").write_text(json.dumps(scenario))
    secrets = known_secrets.of_scenario(files.load(tmp_path / "s.yaml", CHECKS))
    assert secrets.in_text(f"{MARK} maintenance capstan.io/fault") == "*** maintenance capstan.io/fault"


@pytest.mark.slow
def test_a_password_is_found_in_each_place_of_the_schema():
    assert len(PLACES) > 1000
    assert [path for path, value in PLACES if Secrets(with_value(path, value)).in_text(MARK) == MARK] == []


@pytest.mark.fast(step=60)
@pytest.mark.parametrize("step", [pytest.param(60, marks=pytest.mark.slow), pytest.param(1, marks=pytest.mark.soak)])
def test_no_remark_on_a_file_quotes_a_password(step, tmp_path, capsys):
    leaks, masked = [], 0
    for path, value in PLACES[::step]:
        (tmp_path / "made.yaml").write_text(yaml.dump(with_value(path, value)))
        assert main(["scenario", "check", str(tmp_path / "made.yaml")]) in (0, 2)
        said = "".join(capsys.readouterr())
        masked += "***" in said
        if marks_in(said):
            leaks.append((path, said))
    assert leaks == []
    assert masked


@pytest.mark.parametrize(
    "data",
    [
        *(f"{name}={MARK}" for name in "pwd auth cookie jwt signature apiKey creds requirepass token".split()),
        *(f"redis://:{MARK}@db", f"curl -u me:{MARK}", f"curl --user me:{MARK}", f"Bearer {MARK}", f"X: Basic {MARK}"),
        f"eyJ{MARK}aaaa.{MARK}bbbb",
        {"stringData": {"a": MARK}},
        {"kind": "Secret", "data": {"a": MARK}},
        {"chart": "a", "release": "b", "values": {"a": MARK}},
    ],
)
def test_the_terminal_searches_every_text_in_which_the_filter_finds_a_value(data):
    assert Secrets(data)
    assert may_hold_secret(str(data))


def test_masked_json_is_still_json():
    with secret_notes.collecting() as notes:
        Secrets({"password": "123456", "token": 'a"b\\cde'})
    text = json.dumps({"time": 0.1234567, "said": ["it is 123456", json.dumps('a"b\\cde')]})
    assert json.loads(OutputFilter(notes).masked(text)) == {"time": 0.1234567, "said": ["it is ***", '"***"']}


def test_a_value_that_a_sentence_has_cut_off_is_masked():
    secrets = Secrets({"password": "correct-horse-battery"})
    assert secrets.in_text('(word="correct-hor...)') == '(word="***...)'
    assert secrets.in_text("correction...") == "correction..."


def test_a_replaced_file_becomes_private_and_an_ordinary_one_does_not(tmp_path, capsys):
    file = tmp_path / "a.yaml"
    assert write_unmasked(file, "name: a\n") == capsys.readouterr().err == ""
    file.chmod(0o644)
    assert write_unmasked(file, f"password: {MARK}\n", replaces=True) in capsys.readouterr().err != ""
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


RING = """
async def hold(host, token_holder, words):
    host.decide("hold", "ring", token=123456, holder=token_holder, word=words[host.name]["password"])

def agree(run):
    words = sorted({each["facts"]["word"] for each in run["decisions"]})
    return {"verdict": "ok" if len(words) == 1 else "violated", "reason": f"they have chosen {words}"}
"""


@pytest.mark.slow
def test_a_check_tells_two_passwords_apart_and_a_token_ring_stays_readable(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "ring.py").write_text(RING)
    words = {"token-0": {"password": f"{MARK}-one"}, "token-1": {"password": f"{MARK}-two"}}
    hosts = {"run": "ring.py:hold", "count": 2, "args": {"token_holder": "token-1", "words": words}}
    cluster, checks = {"only": "hosts", "add": {"token": hosts}}, [{"own": {"run": "ring.py:agree"}}]
    done = capstan.run(json.dumps({"capstan": 1, "cluster": cluster, "duration": "1s", "checks": checks}), out="o")
    for result in (done, capstan.load("o")):
        assert result.outcome == "violated"
        assert "ring.py:agree: they have chosen ['***', '***']" in result.reason
        assert 'token=123456, holder="token-1", word="***"' in result.why("token-0").headline
        assert not marks_in(f"{result.checks} {result.why('token-0').data()} {result.rows('decisions')}")


@pytest.mark.slow
def test_why_in_python_masks_the_secrets_of_a_simulated_cluster(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(FILES, tmp_path, dirs_exist_ok=True))
    add = {"teller": {"run": "hosts.py:tell", "args": {"password": f"{MARK}-option"}}}
    with capstan.Cluster.simulated(masters=1, workers=1, add=add) as cluster:
        cluster.apply("app.yaml")
        cluster.sleep(2)
        answer = str(cluster.why("teller-0/settings").data())
    assert "fact1" in answer
    assert not marks_in(answer)
