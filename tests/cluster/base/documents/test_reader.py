"""One reader for manifests, scenarios, audit policies and bodies."""

import io
import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from capstan.cli import output
from capstan.cli.main import main
from capstan.manifests import manifests
from capstan.scenario import files
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.base.documents import reader
from cluster.base.errors import UsageError
from tests.cluster.base.documents.cases import VALUES, manifest
from tests.examples import examples

MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  text: |\n    Grüße\n    again\n"
SCENARIO = "capstan: 1\ntitle: Grüße\ncluster:\n  objects: [%s]\nchecks: [converged]\n"


@pytest.fixture
def saved(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def save(data, name="f.yaml"):
        (tmp_path / name).write_bytes(data.encode() if isinstance(data, str) else data)
        return name

    return save


@pytest.mark.parametrize(("word", "value"), VALUES.items())
def test_values_are_those_of_kubectl(word, value):
    text = manifest([word])
    for obj in (
        *(document.object for document in manifests.parse(text, "f")),
        decode_body(f"{text}\n".encode(), "application/yaml"),
    ):
        assert json.dumps(obj["spec"]["values"], sort_keys=True) == json.dumps([value], sort_keys=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a:\n\tb: 1", "f.yaml:2:1: .*indented with a tab"),
        ("a: “b: c”", 'f.yaml:1:6: .*left double quotation mark .*put " in its place'),
        ('{\n\t"a": 1\n\t"b": 2}', "f.yaml:3:2: not JSON: Expecting ','"),
        (f"```yaml\n{MAP}```", "f.yaml:1:1: .*Markdown"),
        ('// a map\n{\n"a": 1}', "remove the comment: JSON has none"),
        (MAP + MAP, "f.yaml:9:1: .*put a line of --- between"),
        ("a:\n- .inf", "f.yaml:2: .inf is a value that JSON does not have"),
        (b"\x1f\x8b\x08", "compressed with gzip"),
        pytest.param("[" * 100_000, "nested deeper than 200", id="deep"),
        pytest.param("- &a [1]\n" + "- &b [*a, *a]\n- &a [*b, *b]\n" * 20, "more than 1000000 keys", id="aliases"),
    ],
)
def test_a_refusal_names_the_cause(text, message, saved):
    with pytest.raises(UsageError, match=message):
        manifests.load([saved(text)])


def test_what_is_hardly_meant_is_warned_of(capsys):
    manifests.parse(f"{MAP}  a: “b”\n  a: c\n  on: d\n", "f")
    assert [line.partition(";")[0] for line in capsys.readouterr().err.splitlines()] == [
        "Warning: f:8: '“b”' is taken letter for letter",
        "Warning: f:9: 'a' stands here twice",
        "Warning: f:10: the key on is read as 'true'",
    ]


def test_json_values_in_a_row_and_lists_know_their_lines(saved):
    listed = json.dumps({"apiVersion": "v1", "kind": "PodList", "items": [{"metadata": {"name": "a"}}]}, indent="\t")
    found = manifests.documents([saved(f"{listed}\n{listed}")])
    assert [(d.object["kind"], d.place_of("metadata.name")) for d in found] == [
        ("Pod", "f.yaml:7"),
        ("Pod", "f.yaml:18"),
    ]


def test_what_was_text_in_a_scenario_is_text(saved):
    obj = "{apiVersion: v1, kind: ConfigMap, metadata: {name: y}, data: {on: 1e3, at: 22:30, <<: {at: x}}}"
    (found,) = files.load(saved(SCENARIO % obj)).shape.objects
    assert (found["metadata"]["name"], found["data"]) == ("y", {"on": "1e3", "at": "22:30"})
    assert (
        files.load(saved(json.dumps({"capstan": 1, "title": "🎉", "checks": ["converged"]}, indent="\t"))).title == "🎉"
    )
    with pytest.raises(UsageError, match=r"f.yaml:2: duration: .*quotation mark"):
        files.load(saved("capstan: 1\nduration: “5s”\nchecks: [converged]"))


WORDS = st.text() | st.text("0189.eExo_+-:yn=<~", max_size=5)
LEAVES = st.none() | st.booleans() | st.integers(-(2**63), 2**63 - 1) | st.floats(-1e15, 1e15) | WORDS


@pytest.mark.slow
@settings(deadline=None)
@given(st.recursive(LEAVES, lambda inner: st.lists(inner) | st.dictionaries(WORDS, inner), max_leaves=10))
def test_what_is_written_is_read_back(value):
    for text in (output.dump([value]), json.dumps([value], indent="\t"), json.dumps([value], ensure_ascii=False)):
        assert reader.load(text, "f") == [value]


@settings(deadline=None, max_examples=examples(300))
@given(st.lists(st.sampled_from([*"{}[],:\"'\\\n\t -?|%1a\0\ud83c", ": ", "&a ", "*a", "<<", "!!int ", "!!merge "])))
def test_any_text_is_read_or_refused_with_its_line(pieces):
    try:
        json.dumps(reader.load("".join(pieces), "f"), allow_nan=False)
    except UsageError as error:
        assert error.place.startswith("f:")  # noqa: PT017


def test_objects_are_printed_as_utf8_in_any_locale(saved, monkeypatch):
    monkeypatch.setattr("sys.stdout", stdout := io.TextIOWrapper(io.BytesIO(), "ascii", write_through=True))
    assert main(["create", "-f", saved(MAP), "--dry-run=client", "-o", "yaml"]) == 0
    assert "Grüße".encode() in stdout.buffer.getvalue()


def test_an_experiment_without_a_title_is_still_one_of_chaos_toolkit(saved):
    with pytest.raises(UsageError, match="method: nothing to do"):
        files.load(saved('{"method": []}'))
