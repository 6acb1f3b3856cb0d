"""An annotation or a label of capstan.dev that would be ignored gives a warning that says what is known."""

import json

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution import helm
from capstan.manifests import manifests
from capstan.runs import runs
from capstan.scenario import files
from cluster.api.validation.own_metadata import SCHEDULERS
from cluster.api.validation.warnings import warnings_about


def thing(kind, field, key, value):
    metadata = {"name": "a", field: {key: value}}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata, "spec": {"type": "ClusterIP"}}


@pytest.mark.parametrize(
    ("kind", "field", "key", "value", "said"),
    [
        ("Service", "annotations", "capstan.dev/scheduler", "mh", "random, round-robin, rr, wrr, lc, wlc, sed, nq, sh"),
        ("Service", "annotations", "capstan.dev/schedular", "rr", "known are the annotations capstan.dev/scheduler"),
        ("Service", "labels", "capstan.dev/scheduler", "rr", "known are the annotations capstan.dev/scheduler"),
        ("Pod", "annotations", "capstan.dev/scheduler", "rr", "only on a Service"),
        ("Pod", "annotations", "capstan.dev/simulated-load", "cpu=1,memory=lots", "'memory=lots' is ignored"),
        ("Service", "annotations", "metrics.capstan.dev/queue", "long", "a quantity"),
        ("ConfigMap", "labels", "metrics.capstan.dev/external", "yes", "true and false"),
        ("ConfigMap", "annotations", "metrics.capstan.dev/external", "true", "has to be a label"),
    ],
)
def test_what_is_ignored_is_named_when_it_is_created_changed_or_read(kind, field, key, value, said, capsys):
    obj = thing(kind, field, key, value)
    [warning] = warnings_about(kind, obj)
    assert warning.startswith(f"metadata.{field}[{key}]: ")
    assert said in warning
    assert warnings_about(kind, obj, "", thing(kind, field, "other", "")) == [warning]
    manifests.parse(json.dumps(obj), "a.json")
    assert warning in capsys.readouterr().err


def test_what_has_an_effect_gives_no_warning():
    good = [thing("Service", "annotations", "capstan.dev/scheduler", name) for name in SCHEDULERS]
    good.append(thing("Pod", "annotations", "capstan.dev/simulated-load", "cpu=300m, requests=12"))
    good.append(thing("Service", "annotations", "metrics.capstan.dev/queue", "12"))
    good.append(thing("Service", "annotations", "capstan.dev/gateway", "default/a"))
    good.append(thing("ConfigMap", "labels", "metrics.capstan.dev/external", "true"))
    assert [text for obj in good for text in warnings_about(obj["kind"], obj)] == []


def test_a_template_counts_as_a_pod():
    template = thing("Pod", "annotations", "capstan.dev/simulated-load", "cpu")
    [warning] = warnings_about("Deployment", {"metadata": {"name": "a"}, "spec": {"template": template}})
    assert warning.startswith("spec.template.metadata.annotations[capstan.dev/simulated-load]: ")


def test_a_scenario_warns_of_its_own_objects_and_of_those_that_it_applies_or_patches(tmp_path, capsys):
    service = {"apiVersion": "v1", "kind": "Service", "spec": {"ports": [{"port": 80}]}}
    first, later = (
        service | {"metadata": {"name": name, "annotations": {"capstan.dev/schedular": "rr"}}} for name in "ab"
    )
    patch = {"object": "svc/a", "patch": {"metadata": {"annotations": {"capstan.dev/scheduler": "mh"}}}}
    timeline = [{"apply": {"object": later}}, {"patch": patch}]
    scenario = {"capstan": 1, "cluster": {"profile": "fast", "objects": [first]}, "timeline": timeline}
    (tmp_path / "s.yaml").write_text(json.dumps(scenario | {"checks": ["daemonset-coverage"]}))
    runs.warn_of_ignored_fields(runs.load_scenario(str(tmp_path / "s.yaml"))[0])
    warnings = capsys.readouterr().err
    assert "'mh' is ignored" in warnings
    for name in "ab":
        assert f"Service {name}: metadata.annotations[capstan.dev/schedular]: it is ignored" in warnings


def test_the_warning_of_a_scenario_names_the_manifest_and_its_line(tmp_path, capsys):
    service = "apiVersion: v1\nkind: Service\nmetadata: {name: %s}\nspec: {ports: [{port: 80}]}\n"
    (tmp_path / "m.yaml").write_text(service % "a" + "---\n" + service % "b, annotations: {capstan.dev/x: y1}")
    (tmp_path / "s.yaml").write_text(
        "capstan: 1\ncluster: {profile: fast, objects: [m.yaml]}\nchecks: [daemonset-coverage]\n"
    )
    runs.warn_of_ignored_fields(runs.load_scenario(str(tmp_path / "s.yaml"))[0])
    assert "m.yaml:6: Service b: " in capsys.readouterr().err


@pytest.mark.parametrize(("cluster", "is_added"), [("{}", True), ("{members: {east: {objects: [m.yaml]}}}", False)])
def test_added_manifests_and_those_of_members_are_named_too(cluster, is_added, tmp_path, capsys):
    manifest, file = tmp_path / "m.yaml", tmp_path / "s.yaml"
    manifest.write_text(json.dumps(thing("Service", "annotations", "capstan.dev/scheduler", "mh")))
    file.write_text(f"capstan: 1\ncluster: {cluster}\nchecks: [faults-hit]\n")
    added = [str(manifest)] if is_added else []
    runs.warn_of_ignored_fields(files.load_with_application(str(file), CHECKS, added, "", None, own_cluster=True))
    assert "m.yaml:1: Service a: metadata.annotations[capstan.dev/scheduler]" in capsys.readouterr().err


@pytest.mark.parametrize(
    "line", ["W0104 05:00:00.1 7 warnings.go:70] {}", 'I0104 05:00:00.1 7 warnings.go:110] "Warning: {}"']
)
def test_of_helms_log_only_these_warnings_are_passed_on(line):
    [warning] = warnings_about("Service", thing("Service", "annotations", "capstan.dev/scheduler", "mh"))
    log = f"coalesce.go:289: warning: destination for password is a table (hunter2)\n{line.format(warning)}\n"
    assert helm.warnings_in(log + log) == [warning]
