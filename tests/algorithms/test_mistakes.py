"""Each planted mistake is real: a timeline written by hand breaks it, and does not break the correct code."""

import shutil
from pathlib import Path

import pytest
import yaml

import capstan

FOLDER = Path(__file__).parent
MISTAKES = {
    f"{file.parent.name}/{mistake['name']}": mistake
    for file in sorted(FOLDER.glob("*/mistakes.yaml"))
    for mistake in yaml.safe_load(file.read_text())
}


def planted(name):
    text = (FOLDER / name.partition("/")[0] / "hosts.py").read_text()
    for edit in MISTAKES[name]["replace"]:
        assert text.count(edit["old"]) == 1, name
        text = text.replace(edit["old"], edit["new"])
    return text


def test_each_edit_has_one_place():
    assert len({planted(name) for name in MISTAKES}) == len(MISTAKES) >= 40


@pytest.mark.soak
@pytest.mark.parametrize("name", MISTAKES)
def test_a_timeline_breaks_the_mistake_and_not_the_correct_code(name, tmp_path):
    folder = shutil.copytree(FOLDER / name.partition("/")[0], tmp_path / "algorithm")
    document = yaml.safe_load((folder / "hunt.yaml").read_text()) | MISTAKES[name]["by_hand"]
    del document["nemesis"]
    (folder / "by-hand.yaml").write_text(yaml.safe_dump(document))
    assert capstan.run(folder / "by-hand.yaml", world="sim").outcome == "holds"
    (folder / "hosts.py").write_text(planted(name))
    assert capstan.run(folder / "by-hand.yaml", world="sim").outcome == "violated"
