"""The shipped manifests are valid, and a misspelt field in them is found."""

from pathlib import Path

import pytest
import yaml

from cluster.api.kinds import kind_for_object
from cluster.api.schemas.defaults import default
from cluster.api.validation.validate import validate

FOLDER = Path(__file__).parents[3] / "scenarios" / "manifests"
FILES = sorted(FOLDER.glob("*.yaml"))


def test_there_are_manifests() -> None:
    assert len(FILES) >= 6


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_shipped_manifests_are_valid(path: Path) -> None:
    for obj in yaml.safe_load_all(path.read_text()):
        if obj["apiVersion"].startswith(("gateway.", "policy.karmada.io/", "multicluster.")):
            continue  # custom resources: tests/kubectl/test_addons.py and the shipped scenarios apply them
        kind = kind_for_object(obj)
        if kind.prepare is not None:
            kind.prepare(obj, "2030-01-01T00:00:00Z")
        filled = default(obj)
        assert validate(filled) == []
        assert default(filled) == filled


def test_a_misspelt_nested_field_is_reported() -> None:
    text = (FOLDER / "deployment-nginx.yaml").read_text().replace("image: nginx", "imagee: nginx")
    found = [str(e) for e in validate(default(next(yaml.safe_load_all(text))))]
    assert found == [
        'spec.template.spec.containers[0].imagee: unknown field, did you mean "image"?',
        "spec.template.spec.containers[0].image: Required value",
    ]
