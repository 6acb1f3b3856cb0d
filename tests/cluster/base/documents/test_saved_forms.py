"""Every reader of a user's text, given every form in which editors, shells and spreadsheets save it."""

import json
import tarfile
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from capstan.cli.course import lab_grade
from capstan.course.labs.definition import read_mapping
from capstan.course.labs.handins.roster import parse_roster
from capstan.history import formats
from capstan.lifecycle.options import audit_policy
from capstan.manifests import manifests
from capstan.scenario import files
from capstan.survival.sources import chart_values, manifest_files, packages
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.base.documents import encoding
from cluster.base.errors import UsageError
from cluster.config.spec import Etcd
from nodes.images import dockerfile
from store.engines.etcd.transport import password_of
from tests.cluster.base.documents.cases import SAVED


def scenario_with(file, cluster):
    scenario = file.with_name("scenario.json")
    scenario.write_text(json.dumps({"capstan": 1, "cluster": {"profile": "fast", **cluster}, "checks": ["converged"]}))
    return files.load(scenario)


def samples(file):
    return scenario_with(file, {"latency": {"samples": file.name, "unit": "s"}}).shape.latency.samples


def roster(file):
    return [student.name for student in parse_roster(lab_grade._roster_text(file), file.name).students]


def password(file):
    return password_of(Etcd("http://127.0.0.1:2379", user="a", password_file=str(file)))


def packed(file):
    with tarfile.open(package := file.with_name("chart.tgz"), "w:gz") as archive:
        archive.add(file, f"chart/{file.name}")
    return package


class Reader(NamedTuple):
    name: str
    text: str
    read: Callable[[Path], Any]
    expected: Any


MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  text: |\n    Zoë\n    again\n"
DATA = {"text": "Zoë\nagain\n"}
POLICY = {"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": "None", "users": ["Zoë"]}]}
HISTORY = "".join(f'{{:process 0, :type :{type}, :f :write, :value "Zoë"}}\n' for type in ("invoke", "ok"))
READERS = {
    "manifest": Reader("f.yaml", MAP, lambda file: manifests.load([str(file)])[0]["data"], DATA),
    "request": Reader("body", MAP, lambda file: decode_body(file.read_bytes(), "application/yaml")["data"], DATA),
    "manifest in a folder": Reader("f.yaml", MAP, manifest_files.text_of_found, MAP),
    "manifest of a scenario": Reader(
        "f.yaml", MAP, lambda file: scenario_with(file, {"objects": [file.name]}).shape.objects[0]["data"], DATA
    ),
    "scenario": Reader(
        "f.yaml", "capstan: 1\ntitle: Zoë\nchecks: [converged]\n", lambda file: files.load(file).title, "Zoë"
    ),
    "audit policy": Reader(
        "f.json", json.dumps(POLICY, indent="\t", ensure_ascii=False), lambda file: audit_policy.read(str(file)), POLICY
    ),
    "samples": Reader("f.txt", "0.5\n# by Zoë\n5e-05\n1.500000000000000000e+00\n", samples, (0.5, 0.00005, 1.5)),
    "roster": Reader("f.csv", "name;id\nZoë Šimek;7\nAda;8\n", roster, ["Zoë Šimek", "Ada"]),
    "lab": Reader("lab.yaml", "name: a\ntitle: Zoë\n", read_mapping, {"name": "a", "title": "Zoë"}),
    "Dockerfile": Reader("Dockerfile", "FROM a\nUSER Zoë\n", dockerfile.read_text, "FROM a\nUSER Zoë\n"),
    "history": Reader("f.edn", HISTORY, lambda file: formats.load(file.read_bytes(), "f").history[0].value, "Zoë"),
    "password": Reader("f.txt", "Zoë\n", password, "Zoë"),
}
GLANCES = {
    "package": Reader("Chart.yaml", "version: 1\nname: Zoë\n", lambda file: packages.chart_name(packed(file)), "Zoë"),
    "values": Reader(
        "values.yaml", "a: 1\nb: Zoë\n", lambda file: chart_values.known_values(file.parent), {("a",): 1, ("b",): "Zoë"}
    ),
}
"""These only look into a chart. Whether it can be read is for helm to say."""


def read(reader, data, folder):
    (folder / reader.name).write_bytes(data)
    return reader.read(folder / reader.name)


@pytest.mark.parametrize("form", SAVED)
@pytest.mark.parametrize("kind", READERS | GLANCES)
def test_a_saved_file_gives_the_result_of_the_clean_one(kind, form, tmp_path, monkeypatch):
    monkeypatch.setattr(encoding, "BLOCK", 7)  # so that blocks end within characters and line ends
    reader = (READERS | GLANCES)[kind]
    assert read(reader, SAVED[form](reader.text), tmp_path) == reader.expected


@pytest.mark.parametrize("kind", [kind for kind in READERS if kind != "request"])
def test_a_code_page_is_refused_with_its_line(kind, tmp_path):
    reader = READERS[kind]
    line = reader.text.partition("ë")[0].count("\n") + 1
    with pytest.raises(UsageError, match=rf":{line}: .*0xeb.*UTF-8"):
        read(reader, reader.text.encode("cp1252"), tmp_path)


@pytest.mark.parametrize("block", [4, 7, 100])
@pytest.mark.parametrize("code", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-be"])
def test_damage_is_found_in_its_line(code, block, monkeypatch):
    monkeypatch.setattr(encoding, "BLOCK", block)
    with pytest.raises(UsageError) as refusal:
        encoding.decode("\ufeffZoë\r\nb\r\nc\udc00d\n".encode(code, "surrogatepass"), "f")
    assert refusal.value.place == "f:3"


@pytest.mark.parametrize("cell", ["#DIV/0!", "#N/A", "#NAME?", "#WERT!", "1\ufeff2", "1e999"])
def test_a_sample_that_is_no_time_is_refused_with_its_line(cell, tmp_path):
    with pytest.raises(UsageError, match=r"f\.txt:4: "):
        read(READERS["samples"], f"# RTT\n#0.7\n0.5 #SLOW\n{cell}\n".encode(), tmp_path)


def test_a_roster_that_was_copied_with_its_fence_is_refused(tmp_path):
    with pytest.raises(UsageError, match="```"):
        read(READERS["roster"], b"```csv\nname;id\nAda;8\n```\n", tmp_path)
