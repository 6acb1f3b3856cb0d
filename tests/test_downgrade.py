"""`up` adds no key to the options of an earlier release's cluster, so that release can still open them."""

import ast
import json
from dataclasses import asdict

import pytest

from cluster._base.config import PROFILES, ClusterSpec
from cluster._library.connection.session import SPEC, load_spec, save_spec
from tests.test_moved import RELEASES, sources

pytestmark = pytest.mark.slow


def fields_in(release, name):
    [text] = sources(release, ["cluster/*config.py"], ("cluster/config.py", "cluster/_base/config.py")).values()
    [found] = (node for node in ast.parse(text).body if isinstance(node, ast.ClassDef) and node.name == name)
    return {node.target.id for node in found.body if isinstance(node, ast.AnnAssign)}


@pytest.mark.parametrize("release", RELEASES)
def test_the_options_of_an_old_cluster_get_no_new_key(release, tmp_path):
    keys, times = fields_in(release, "ClusterSpec"), fields_in(release, "Timing")
    for profile, timing in PROFILES.items():
        old = {name: value for name, value in asdict(ClusterSpec(profile=profile)).items() if name in keys}
        old["timing"] = {name: value for name, value in asdict(timing).items() if name in times}
        (tmp_path / SPEC).write_text(json.dumps(old))
        spec = load_spec(tmp_path)
        save_spec(tmp_path, spec)
        new = json.loads((tmp_path / SPEC).read_text())
        assert (new.keys() - keys, new["timing"].keys() - times) == (set(), set())
        assert load_spec(tmp_path) == spec
