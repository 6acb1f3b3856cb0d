"""The pure parts between a binding and its copies: manifests, overrides, retention, and the status of a template."""

from dataclasses import replace

import pytest
import yaml

from cluster.api import meta
from cluster.api.kinds import KINDS, kind_key
from cluster.client.cache import Cache, Scope
from cluster.controllers.plan import Create, Delete, Update, Verify
from cluster.federation.api import names
from cluster.federation.controllers import (
    binding_works,
    claims,
    execution,
    manifests,
    namespaces,
    overriders,
    overrides,
    policy_warnings,
    retention,
    template_status,
    works,
)
from cluster.federation.controllers.reconciler import in_member
from cluster.federation.controllers.selection import binding_name
from tests.cluster.controllers.objects import NOW, ctx


def made(kind, name="web", namespace="default", metadata=None, **fields):
    version = names.API_VERSIONS.get(kind) or KINDS[kind].api_version
    own = {"name": name, "uid": f"uid-{name}", "generation": 2, **({"namespace": namespace} if namespace else {})}
    return {"apiVersion": version, "kind": kind.partition(".")[0], "metadata": own | (metadata or {}), **fields}


def web(replicas=4, **metadata):
    container = {"name": "web", "image": "web:1", "args": ["-a", "-b"]}
    spec = {"replicas": replicas, "template": {"spec": {"containers": [container]}}}
    return made("Deployment", metadata={"labels": {"a": "1", "b": "2"}} | metadata, spec=spec)


def view(*objects, member=()):
    cache = Cache()
    for name in ("east", "west"):
        cluster = made(names.CLUSTER, name, "", {"labels": {"side": name}}, spec={})
        objects += (cluster, made("Namespace", names.execution_space(name), ""))
    placed = [*((kind_key(obj), obj) for obj in objects), *((in_member(kind_key(obj)), obj) for obj in member)]
    for number, (kind, obj) in enumerate(placed, 1):
        cache.track(kind, Scope())
        obj["metadata"]["resourceVersion"] = str(number)
        cache.apply_event(kind, "ADDED", obj)
    return cache


def binding(clusters, of=None, **spec):
    of = of or web()
    resource = {"apiVersion": of["apiVersion"], "kind": of["kind"], "namespace": "default", "name": "web"}
    spec |= {
        "resource": resource,
        "replicas": sum(clusters.values()),
        "clusters": [{"name": name, "replicas": count} for name, count in clusters.items()],
        "placement": {"replicaScheduling": {"replicaSchedulingType": "Divided"}},
    }
    claimed = {"labels": {"propagationpolicy.karmada.io/permanent-id": "1"}}
    return made(names.BINDING, binding_name(of), metadata=claimed, spec=spec)


def actions(*objects):
    cache = view(*objects)
    key = next(map(meta.key_of, cache.list(names.BINDING)), "default/web-deployment")
    return binding_works.reconcile(cache, key, ctx()).actions


def works_for(clusters):
    return [meta.deep_copy(action.obj) for action in actions(web(), binding(clusters))]


def writes(*objects):
    """Returns what is done with Works, as verbs and clusters."""
    done = actions(*objects)
    written = [each for each in done if isinstance(each, Create | Update) and each.obj["kind"] == "Work"]
    found = [f"{type(each).__name__} {works.cluster_of(each.obj)}" for each in written]
    return found + [f"Delete {names.cluster_of_space(each.namespace)}" for each in done if isinstance(each, Delete)]


def policy(rule, name="p", kind=names.OVERRIDE_POLICY, **spec):
    namespace = "default" if kind == names.OVERRIDE_POLICY else ""
    return made(kind, name, namespace, spec={"overriders": yaml.safe_load(rule), **spec})


CONTAINER = "/spec/template/spec/containers/0"
ABSENT = policy("plaintext: [{operator: remove, path: /spec/paused}]", targetCluster={"clusterNames": ["west"]})


@pytest.mark.parametrize(
    ("spec", "more", "expected"),
    [
        ({}, [], ["Create west", "Delete east"]),
        ({"gracefulEvictionTasks": [{"fromCluster": "east"}]}, [], ["Create west"]),
        ({"gracefulEvictionTasks": [{"fromCluster": "east", "purgeMode": "Directly"}]}, [], ["Delete east"]),
        ({"requiredBy": [{"name": "other", "clusters": [{"name": "east"}]}]}, [], ["Create west"]),
        ({}, [ABSENT], []),
    ],
)
def test_a_binding_that_moves_from_east_to_west(spec, more, expected):
    assert writes(web(), binding({"west": 4}, **spec), *works_for({"east": 4}), *more) == expected


def test_works_change_with_their_template_while_a_policy_claims_it():
    old, changed = works_for({"east": 4}), web(labels={"a": "new"})
    assert writes(web(), binding({"east": 4}), *old) == []
    assert writes(changed, binding({"east": 4}), *old) == ["Update east"]
    assert writes(web(uid="another"), binding({"east": 4}), *old) == ["Delete east"]
    released = binding({"east": 4})
    del released["metadata"]["labels"]
    assert writes(changed, released, *old) == []
    assert writes(binding({"east": 4}), *old) == [], "a template that the cache lacks is no reason to delete"
    assert [type(action) for action in actions(*old)] == [Verify, Delete]


@pytest.mark.parametrize(("seen", "deleting", "health"), [(1, 0, "Healthy"), (0, 0, "Unknown"), (1, 1, "Unknown")])
def test_only_a_report_of_the_current_work_is_healthy(seen, deleting, health):
    (work,) = works_for({"east": 4})
    work["metadata"] |= {"generation": 1, **({"deletionTimestamp": "2026-01-01T00:00:00Z"} if deleting else {})}
    applied = {"type": "Applied", "status": "True", "observedGeneration": seen}
    work["status"] = {"conditions": [applied], "manifestStatuses": [{"health": "Healthy"}]}
    report = actions(web(), binding({"east": 4}), work)[0].obj
    assert report["status"]["aggregatedStatus"][0]["health"] == health


def test_a_divided_job_shares_its_completions_and_leaves_its_selector_behind():
    labels = {"app": "once", "controller-uid": "1", "batch.kubernetes.io/job-name": "web"}
    spec = {"parallelism": 3, "completions": 9, "selector": {}, "template": {"metadata": {"labels": labels}}}
    job = made("Job", spec=spec | {"ttlSecondsAfterFinished": 0})
    found = [works.manifest_of(action.obj)["spec"] for action in actions(job, binding({"east": 2, "west": 1}, job))]
    template = {"metadata": {"labels": {"app": "once"}}}
    assert found == [{"parallelism": n, "completions": 3 * n, "template": template} for n in (2, 1)]
    old = [action.obj for action in actions(job, binding({"east": 2, "west": 1}, job))]
    job["status"] = {"conditions": [{"type": "Complete", "status": "True"}]}
    assert writes(job, binding({"east": 3}, job)) == [], "a finished Job goes to no new cluster"
    assert writes(job, binding({"east": 3}, job), *old) == ["Delete west"]


def test_an_indexed_job_is_placed_whole_or_not_at_all():
    job = made("Job", spec={"parallelism": 2, "completions": 4, "completionMode": "Indexed", "template": {}})
    refused = actions(job, binding({"east": 1, "west": 1}, job))
    assert not [action for action in refused if isinstance(action, Create)]
    assert "an Indexed Job cannot be divided" in meta.condition(refused[0].obj, "FullyApplied")["message"]
    [created] = actions(job, binding({"east": 2}, job))
    assert works.manifest_of(created.obj)["spec"]["completions"] == 4


@pytest.mark.parametrize(
    ("name", "labels", "count"),
    [("shop", {}, 2), ("default", {}, 0), ("kube-x", {}, 0), ("shop", {namespaces.SKIP: "true"}, 0)],
)
def test_which_namespaces_are_propagated(name, labels, count):
    plan = namespaces.reconcile(view(made("Namespace", name, "", {"labels": labels})), name, ctx(memory={}))
    assert len(plan.actions) == count


@pytest.mark.parametrize(
    ("image", "change", "expected"),
    [
        ("web:1", "Registry add mirror", "mirror/web:1"),
        ("team/web", "Registry replace r.example:5000", "r.example:5000/team/web"),
        ("localhost:5000/team/web:1", "Registry remove", "team/web:1"),
        ("r.example/web:1@sha256:ab", "Repository add -arm", "r.example/web-arm:1@sha256:ab"),
        ("web:1", "Tag replace sha256:ab", "web@sha256:ab"),
        ("web@sha256:ab", "Tag replace 2", "web:2"),
        ("web:1", "Tag remove", "web"),
    ],
)
def test_an_image_is_changed_by_component(image, change, expected):
    overrider = dict(zip(("component", "operator", "value"), change.split(), strict=False))
    assert overriders.changed_image(image, overrider) == expected


@pytest.mark.parametrize(
    ("rule", "path", "expected"),
    [
        ("argsOverrider: [{containerName: web, operator: remove, value: [-a]}]", f"{CONTAINER}/args", ["-b"]),
        ("commandOverrider: [{containerName: web, operator: add, value: [run]}]", f"{CONTAINER}/command", ["run"]),
        ("labelsOverrider: [{operator: replace, value: {a: x, c: x}}]", "/metadata/labels", {"a": "x", "b": "2"}),
        ("labelsOverrider: [{operator: remove, value: {a: x, c: x}}]", "/metadata/labels", {"b": "2"}),
        (
            f"{{plaintext: [{{operator: add, path: {CONTAINER}/args/-, value: last}}],"
            " argsOverrider: [{containerName: web, operator: add, value: [-c]}]}",
            f"{CONTAINER}/args",
            ["-a", "-b", "-c", "last"],
        ),
        (
            "{annotationsOverrider: [{operator: add, value: {a/b: 'db: {port: 1}'}}], fieldOverrider:"
            " [{fieldPath: /metadata/annotations/a~1b, yaml: [{subPath: /db/port, operator: replace, value: 2}]}]}",
            "/metadata/annotations/a~1b",
            "db:\n  port: 2\n",
        ),
    ],
)
def test_overriders(rule, path, expected):
    manifest = web()
    assert overriders._at(overriders.apply(manifest, yaml.safe_load(rule)), path) == expected
    assert manifest == web()


@pytest.mark.parametrize(
    ("rule", "message"),
    [
        ("plaintext: [{operator: replace, path: /spec/replica, value: 1}]", "no /spec/replica to replace"),
        (f"plaintext: [{{operator: add, path: {CONTAINER}/args/7, value: x}}]", "args/7 is no place in that list"),
        ("plaintext: [{operator: replace, path: /metadata/name, value: x}]", "/metadata/name cannot be overridden"),
        ("plaintext: [{operator: add, path: /metadata/labels/n, value: 1}]", "must be a map of strings"),
        ("imageOverrider: [{predicate: {path: /spec/image}, component: Tag, operator: remove}]", "at /spec/image"),
        (f"fieldOverrider: [{{fieldPath: {CONTAINER}/image, json: []}}]", "image is not JSON"),
    ],
)
def test_an_override_that_does_not_fit_names_policy_cluster_and_path(rule, message):
    found = view(policy(rule))
    with pytest.raises(overrides.OverrideFailed, match=f"OverridePolicy default/p .* cluster east: .*{message}"):
        overrides.apply(found, web(), found.get(names.CLUSTER, "", "east"))


def test_cluster_policies_apply_first_then_the_less_exact_ones_then_by_name():
    def adding(name, kind=names.OVERRIDE_POLICY, side="east", **selector):
        rule = f"argsOverrider: [{{containerName: web, operator: add, value: [{name}]}}]"
        selectors = [{"apiVersion": "apps/v1", "kind": "Deployment", **{k.strip("_"): v for k, v in selector.items()}}]
        target = {"labelSelector": {"matchLabels": {"side": side}}}
        return policy(rule, name, kind, resourceSelectors=selectors, targetCluster=target)

    found = view(
        adding("a", name_="web"),
        adding("b", labelSelector={"matchLabels": {"a": "1"}}),
        adding("d"),
        adding("c"),
        adding("e", names.CLUSTER_OVERRIDE_POLICY, name_="web"),
        adding("other-object", name_="db"),
        adding("other-cluster", side="west"),
    )
    manifest, _ = overrides.apply(found, web(), found.get(names.CLUSTER, "", "east"))
    assert overriders._at(manifest, f"{CONTAINER}/args")[2:] == ["e", "c", "d", "b", "a"]


def test_an_override_policy_that_reaches_nothing_is_warned_about():
    selectors = [{"apiVersion": "apps/v1", "kind": "Deployment", "name": "wbe"}]
    lost = policy("{}", resourceSelectors=selectors, targetCluster={"clusterNames": ["eats"]})
    found = [[each.reason for each in policy_warnings.problems(view(web()), one, False)] for one in (lost, ABSENT)]
    assert found == [["NothingSelected", "UnknownCluster"], []]


RETAIN = {"labels": {"resourcetemplate.karmada.io/retain-replicas": "true"}}


@pytest.mark.parametrize(
    ("kind", "metadata", "hub", "member", "expected"),
    [
        ("Deployment", {}, "spec: {replicas: 2}", "spec: {replicas: 7, paused: true}", "spec: {replicas: 2}"),
        ("Deployment", RETAIN, "spec: {replicas: 2}", "spec: {replicas: 7}", None),
        ("PersistentVolumeClaim", {}, "spec: {}", "spec: {volumeName: v, storageClassName: local}", None),
        ("ServiceAccount", {}, "secrets: [{name: a}, {name: web-token-1}]", "secrets: [{name: a}, {name: b}]", None),
        (
            "Service",
            {},
            "spec: {type: NodePort, clusterIP: 10.0.0.1, ports: [{name: a}]}",
            "spec: {type: NodePort, clusterIP: 10.1.0.1, ports: [{name: a, nodePort: 30001}]}",
            None,
        ),
        (
            "Pod",
            {},
            "spec: {containers: [{name: a, image: new}]}",
            "spec: {nodeName: n, containers: [{name: a, image: old, resources: {limits: {cpu: 1}}}]}",
            "spec: {nodeName: n, containers: [{name: a, image: new, resources: {limits: {cpu: 1}}}]}",
        ),
    ],
)
def test_an_update_keeps_what_the_member_owns(kind, metadata, hub, member, expected):
    wanted = manifests.portable(made(kind, metadata=metadata, **yaml.safe_load(hub)))
    update = retention.merged(wanted, made(kind, **yaml.safe_load(member)))
    assert {k: v for k, v in update.items() if k in ("spec", "secrets")} == yaml.safe_load(expected or member)


def test_a_link_holds_a_suspended_work_back_and_deletes_only_the_copies_of_works_that_it_saw_deleted():
    (work,) = works_for({"east": 4})
    key, copy = meta.key_of(work), retention.marked(works.manifest_of(work), work)
    context = replace(ctx(), memory=execution._Memory())

    def plan(*objects, member):
        return execution.reconcile(view(*objects, member=[made("Deployment", "other"), *member]), key, context).actions

    (report,) = plan({**work, "spec": work["spec"] | {"suspendDispatching": True}}, member=[])
    assert meta.condition(report.obj, "Dispatching")["status"] == "False"
    assert plan(member=[copy]) == ()
    work["metadata"]["deletionTimestamp"] = "2026-01-01T00:00:00Z"
    read, update = plan(work, member=[])
    assert (type(read.actions[0]), update.obj["metadata"]["finalizers"]) == (Verify, [])
    read, removal = plan(member=[copy])  # its create was still on the way
    assert (type(read), type(removal.actions[0])) == (Verify, Delete)


def item(name, replicas, ready, seen=1, applied=True):
    counts = {"replicas": replicas, "updatedReplicas": replicas, "readyReplicas": ready, "availableReplicas": ready}
    health = "Healthy" if applied and ready == 2 else "Unhealthy"
    status = counts | {"generation": 1, "observedGeneration": seen}
    return {"clusterName": name, "applied": applied, "health": health, "status": status}


@pytest.mark.parametrize(
    ("wanted", "west", "evicted", "scheduled", "expected"),
    [
        (4, item("west", 2, 2), [], True, (2, 4, 4)),
        (4, item("west", 2, 0), [], True, (2, 4, 2)),
        (4, item("west", 2, 2, seen=0), [], True, (0, 4, 4)),
        (4, item("west", 2, 2, applied=False), [], True, (0, 4, 4)),
        (4, item("west", 2, 2), [], False, (0, 4, 4)),
        (4, item("west", 2, 0), [item("north", 2, 2)], True, (2, 6, 2)),
        (2, item("west", 0, 0), [], True, (0, 2, 2)),  # duplicated, and east alone would look finished
    ],
)
def test_the_status_of_a_deployment_looks_finished_only_when_it_is(wanted, west, evicted, scheduled, expected):
    status = template_status.gather(web(wanted), [item("east", 2, 2), west], evicted, scheduled, NOW)
    assert (status["observedGeneration"], status["replicas"], status["readyReplicas"]) == expected


ROLLED_OUT, ROLLING = ("True", "NewReplicaSetAvailable"), ("True", "ReplicaSetUpdated")
STUCK = ("False", "ProgressDeadlineExceeded")


@pytest.mark.parametrize(
    ("east", "west", "expected"),
    [
        (ROLLED_OUT, ROLLED_OUT, ROLLED_OUT),
        (ROLLED_OUT, ROLLING, ROLLING),
        (ROLLING, STUCK, STUCK),
        (ROLLED_OUT, None, None),
    ],
)
def test_a_deployment_has_the_progress_that_helm_waits_for(east, west, expected):
    def reporting(name, said):
        conditions = [{"type": "Progressing", "status": said[0], "reason": said[1]}] if said else []
        return item(name, 2, 2) | {"status": {"conditions": conditions}}

    items = [reporting("east", east), reporting("west", west)]
    status = template_status.gather(web(4), items, [], True, NOW)
    found = meta.condition({"status": status}, "Progressing")
    assert (found and (found["status"], found["reason"])) == expected
    assert template_status.gather(web(4) | {"status": status}, items, [], True, NOW + 9) is None


@pytest.mark.parametrize(
    ("ends", "expected"),
    [
        (["Complete", "Complete"], ["SuccessCriteriaMet", "Complete"]),
        (["Complete", "Suspended"], []),
        (["Failed", "Suspended"], ["FailureTarget"]),
        (["Failed", "Complete"], ["FailureTarget", "Failed"]),
    ],
)
def test_a_job_ends_when_it_has_ended_everywhere(ends, expected):
    times = dict.fromkeys(("startTime", "completionTime"), meta.timestamp(NOW))
    statuses = [{"conditions": [{"type": end, "status": "True"}], **times} for end in ends]
    items = [item(str(number), 2, 2) | {"status": status} for number, status in enumerate(statuses)]
    status = template_status.gather(made("Job", spec={}, status={"failed": 3}), items, [], True, NOW)
    assert ([each["type"] for each in status["conditions"]], status["failed"]) == (expected, 3)


def test_the_hubs_own_ca_is_never_propagated():
    assert [bool(claims.never_placed(made("ConfigMap", name))) for name in ("kube-root-ca.crt", "web")] == [True, False]


def test_a_work_that_the_hub_holds_back_is_not_blamed_on_its_member():
    absent = {"plaintext": [{"path": "/spec/no/such", "operator": "replace", "value": 1}]}
    failing = policy("{}")
    failing["spec"]["overrideRules"] = [{"targetCluster": {"clusterNames": ["west"]}, "overriders": absent}]
    east, west = actions(web(), binding({"east": 2, "west": 2}), failing)[0].obj["status"]["aggregatedStatus"]
    assert "the hub holds its Work back" in east["appliedMessage"]
    assert "/spec/no/such" in west["appliedMessage"]


@pytest.mark.parametrize(("west", "expected"), [("True", "True"), ("False", "False"), (None, "Unknown")])
def test_an_export_is_ready_at_the_hub_when_it_is_in_every_member(west, expected):
    def reporting(name, value):
        ready = {"type": "Ready", "status": value, "reason": "Because", "message": "so"}
        return item(name, 2, 2) | {"status": {"conditions": [ready] if value else []}}

    items = [reporting("east", "True"), reporting("west", west)]
    status = template_status.gather(made(names.SERVICE_EXPORT), items, [], True, NOW)
    assert meta.condition({"status": status}, "Ready")["status"] == expected
    assert template_status.gather(made(names.SERVICE_EXPORT, status=status), items, [], True, NOW + 9) is None
