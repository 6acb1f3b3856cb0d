"""A key that is indented too little, and a text without its quotes, are refused with the way on."""

import pytest

from capstan.cli.kubectl import objects
from capstan.manifests import manifests
from capstan.survival.sources.manifest_files import read_named
from cluster.apiserver.rest.serialization.bodies import decode_body
from cluster.base.documents import reader, remedies
from cluster.base.errors import StatusError, UsageError

POD = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: a, env: [%s]}]}\n"


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        (
            "t:\n- await: a\nwithin: 3s\n- wait: 1s",
            "if `within:` in line 3 belongs to the entry in line 2, indent it by 2",
        ),
        ("t:\n- await: a\n within: 3s", "if `within:` in line 3 belongs to the entry in line 2, indent it by 2"),
        (
            "t:\n  - kill: a\n    for: 1s\n  # soon\n  after: 3s",
            "line 5 belongs to the entry in line 2, indent it by 4",
        ),
        ("t:\n- wait: 1s\ncluster:\n    masters: 1\n  workers: 2", "the keys of one mapping begin in the same column"),
    ],
)
def test_a_key_that_is_indented_too_little_is_named(text, remedy):
    with pytest.raises(UsageError, match=remedy):
        reader.parse(text, "f")
    with pytest.raises(StatusError) as refused:
        decode_body(text.encode(), "application/yaml")
    assert remedy not in refused.value.message


def test_other_mistakes_are_not_blamed_on_the_indentation():
    with pytest.raises(UsageError, match="expected <block end>") as refused:
        reader.parse("title: 'a' b", "f")
    assert refused.value.remedy == ""


@pytest.mark.parametrize(
    ("variable", "remedy"),
    [
        ("{name: N}", "put it in quotes, because YAML also reads n, no and off as false"),
        ("{name: A, value: on}", "put it in quotes, because YAML also reads y, yes and on as true"),
        ("{name: A, value: 80}", "put it in quotes"),
        ("{name: A, value: [80]}", ""),
    ],
)
def test_survive_and_apply_advise_quotes(variable, remedy, capsys):
    [error] = read_named(POD % variable, "f", "default").errors
    assert error.remedy == remedy
    [document] = manifests.parse(POD % variable, "f")
    objects._print_result(document, StatusError("Invalid", error.args[0]), "applying")
    assert capsys.readouterr().err.strip().partition("; ")[2] == remedy


def test_quotes_do_not_mend_a_value_that_has_to_be_a_number():
    assert remedies.for_refusal("Invalid value: false: must be of type integer") == ""
