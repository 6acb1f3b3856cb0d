"""Jobs and CronJobs: defaults, validation and columns."""

from typing import Any

import pytest

from cluster.api.batch.strategy import prepare_job
from cluster.api.kinds import KINDS
from cluster.api.schemas.defaults import default
from cluster.api.selectors import parse_field_selector
from cluster.api.validation.validate import validate
from tests.cluster.api.samples import CREATED, POD_SPEC, UID, Object, cells, create, errors_of

ENDS: Object = {**POD_SPEC, "restartPolicy": "Never"}


def job(**spec: Any) -> Object:
    return create("Job", spec={"template": {"spec": ENDS}, **spec})


def cron_job(name: str = "thing", **spec: Any) -> Object:
    template = {"spec": {"template": {"spec": ENDS}}}
    return create("CronJob", name, spec={"schedule": "*/5 * * * *", "jobTemplate": template, **spec})


VALID = [
    job(),
    job(completionMode="Indexed", completions=3, parallelism=2, backoffLimitPerIndex=1, maxFailedIndexes=2),
    job(podFailurePolicy={"rules": [{"action": "FailJob", "onExitCodes": {"operator": "In", "values": [1, 42]}}]}),
    job(manualSelector=True, selector={"matchLabels": {"a": "b"}},
        template={"metadata": {"labels": {"a": "b"}}, "spec": ENDS}),
    cron_job(),
    cron_job(schedule="@hourly", timeZone="Europe/Berlin"),
    cron_job(schedule="0 9-17/2 1,15 jan-mar mon"),
]  # fmt: skip


@pytest.mark.parametrize("obj", VALID, ids=lambda obj: obj["kind"])
def test_valid_objects_have_no_errors_and_keep_their_defaults(obj: Object) -> None:
    assert errors_of(obj) == []
    assert default(obj) == obj


INVALID: list[tuple[Object, str]] = [
    (job(template={"spec": POD_SPEC}),
     'spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"'),
    (job(completionMode="Indexed", parallelism=1),
     "spec.completions: Required value: when completion mode is Indexed"),
    (job(backoffLimitPerIndex=1),
     "spec.backoffLimitPerIndex: Invalid value: 1: requires indexed completion mode"),
    (job(completionMode="Indexed", completions=2, maxFailedIndexes=1),
     "spec.backoffLimitPerIndex: Required value: when maxFailedIndexes is specified"),
    (job(completionMode="Indexed", completions=2, backoffLimitPerIndex=1, maxFailedIndexes=3),
     "spec.maxFailedIndexes: Invalid value: 3: must be less than or equal to completions"),
    (job(managedBy="me"), 'spec.managedBy: Invalid value: "me": must be a domain-prefixed path'),
    (job(podFailurePolicy={"rules": [{"action": "Ignore"}]}),
     'spec.podFailurePolicy.rules[0]: Invalid value: {"action": "Ignore"}: '
     "specifying one of OnExitCodes and OnPodConditions is required"),
    (job(podFailurePolicy={"rules": [{"action": "Count", "onExitCodes": {"operator": "In", "values": [0, 0]}}]}),
     "spec.podFailurePolicy.rules[0].onExitCodes.values[0]: Invalid value: 0: must not be 0 for the In operator"),
    (job(podFailurePolicy={"rules": [{"action": "Count", "onExitCodes": {"operator": "In", "values": [2, 1]}}]}),
     "spec.podFailurePolicy.rules[0].onExitCodes.values: Invalid value: [2, 1]: must be ordered"),
    (job(selector={"matchLabels": {"a": "b"}}), "`selector` not auto-generated"),
    (job(template={"metadata": {"labels": {"job-name": "other"}}, "spec": ENDS}),
     "spec.template.metadata.labels[job-name]: Invalid value: \"other\": must be 'thing'"),
    (job(manualSelector=True), "spec.selector: Required value"),
    (job(parallelism="2"), 'spec.parallelism: Invalid value: "2": must be of type integer'),
    (create("Job", "a" * 60, spec={"completionMode": "Indexed", "completions": 1000, "template": {"spec": ENDS}}),
     "will not able to create pod with invalid DNS label: " + "a" * 60 + "-999"),
    (cron_job(schedule="* * *"),
     'spec.schedule: Invalid value: "* * *": expected exactly 5 fields, found 3: [* * *]'),
    (cron_job(schedule="TZ=UTC * * * * *"),
     "cannot use TZ or CRON_TZ in schedule, use timeZone field instead"),
    (cron_job(timeZone="Mars/Olympus"), 'spec.timeZone: Invalid value: "Mars/Olympus": unknown time zone Mars/Olympus'),
    (cron_job(timeZone="../etc/passwd"), "unknown time zone"),
    (cron_job(timeZone="Local"), "timeZone must be an explicit time zone"),
    (cron_job("a" * 53), "must be no more than 52 characters"),
    (cron_job(jobTemplate={"spec": {"template": {"spec": POD_SPEC}}}),
     'spec.jobTemplate.spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"'),
    (cron_job(concurrencyPolicy="Sometimes"), 'supported values: "Allow", "Forbid", "Replace"'),
]  # fmt: skip


@pytest.mark.parametrize(("obj", "text"), INVALID, ids=[text for _, text in INVALID])
def test_invalid_objects_are_refused_with_the_path_of_the_field(obj: Object, text: str) -> None:
    found = errors_of(obj)
    assert any(text in error for error in found), found


SUSPENDED = job(suspend=True)
MOVED = {**SUSPENDED["spec"]["template"]["spec"], "nodeSelector": {"disk": "ssd"}}


UPDATES: list[tuple[Object, Object, str]] = [
    (job(parallelism=5, completions=1), job(), ""),
    (job(suspend=True), job(), ""),
    (job(completions=2), job(), "spec.completions: Invalid value: 2: field is immutable"),
    (job(completionMode="Indexed", completions=3, parallelism=3),
     job(completionMode="Indexed", completions=2, parallelism=2), ""),
    (job(template={"spec": {**ENDS, "hostname": "x"}}), job(), "spec.template: Invalid value"),
    ({**SUSPENDED, "spec": {**SUSPENDED["spec"], "template": {**SUSPENDED["spec"]["template"], "spec": MOVED}}},
     SUSPENDED, ""),
    ({**SUSPENDED, "spec": {**SUSPENDED["spec"], "template": {**SUSPENDED["spec"]["template"], "spec": MOVED}}},
     {**SUSPENDED, "status": {"startTime": CREATED}}, "field is immutable"),
]  # fmt: skip


@pytest.mark.parametrize(("new", "old", "text"), UPDATES)
def test_which_fields_an_update_may_change(new: Object, old: Object, text: str) -> None:
    found = errors_of(new, old)
    assert found == [] if not text else any(text in error for error in found), found


def test_a_job_gets_a_selector_and_labels_for_its_own_pods() -> None:
    own = {"metadata": {"labels": {"app": "x"}}, "spec": ENDS}
    spec, metadata = job(template=own)["spec"], job(template=own)["metadata"]
    generated = {
        "controller-uid": UID,
        "job-name": "thing",
        "batch.kubernetes.io/controller-uid": UID,
        "batch.kubernetes.io/job-name": "thing",
    }
    assert spec["selector"] == {"matchLabels": {"batch.kubernetes.io/controller-uid": UID}}
    assert spec["template"]["metadata"]["labels"] == {**generated, "app": "x"}
    assert metadata["labels"] == {**generated, "app": "x"}
    assert job()["metadata"]["labels"] == generated
    assert own == {"metadata": {"labels": {"app": "x"}}, "spec": ENDS}
    names = ("completions", "parallelism", "backoffLimit", "completionMode", "suspend", "podReplacementPolicy")
    assert [spec[name] for name in names] == [1, 1, 6, "NonIndexed", False, "TerminatingOrFailed"]
    assert "completions" not in job(parallelism=3)["spec"]
    assert job(completionMode="Indexed", completions=1, backoffLimitPerIndex=1)["spec"]["backoffLimit"] == 2**31 - 1
    assert job(podFailurePolicy={"rules": []})["spec"]["podReplacementPolicy"] == "Failed"


@pytest.mark.parametrize("spec", [None, [], "x", {"template": 1}, {"template": {"metadata": []}}, {"selector": 3}])
def test_a_malformed_job_reaches_validation(spec: Any) -> None:
    obj: Object = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "a", "uid": UID}, "spec": spec}
    prepare_job(obj, CREATED)
    assert validate(default(obj))


def test_cron_job_defaults() -> None:
    names = ("concurrencyPolicy", "suspend", "successfulJobsHistoryLimit", "failedJobsHistoryLimit")
    assert [cron_job()["spec"][name] for name in names] == ["Allow", False, 3, 1]
    assert set(cron_job()["spec"]["jobTemplate"]["spec"]) == {"template"}


def test_field_selectors_take_status_successful_from_the_succeeded_pods() -> None:
    selector = parse_field_selector("status.successful=0", KINDS["Job"].fields)
    assert selector.matches(job())
    assert not selector.matches({**job(), "status": {"succeeded": 1}})


@pytest.mark.parametrize(
    ("spec", "status", "row"),
    [
        ({}, {}, ("Running", "0/1", "")),
        ({"completions": 3}, {"succeeded": 1, "startTime": "2026-01-01T00:59:50Z"}, ("Running", "1/3", "10s")),
        ({"parallelism": 4}, {"succeeded": 1}, ("Running", "1/1 of 4", "")),
        (
            {},
            {
                "startTime": "2026-01-01T00:00:00Z",
                "completionTime": "2026-01-01T00:01:00Z",
                "conditions": [{"type": "Complete", "status": "True"}],
            },
            ("Complete", "0/1", "60s"),
        ),
        ({}, {"conditions": [{"type": "Failed", "status": "True"}]}, ("Failed", "0/1", "")),
        ({"suspend": True}, {"conditions": [{"type": "Suspended", "status": "True"}]}, ("Suspended", "0/1", "")),
    ],
)
def test_job_columns(spec: Object, status: Object, row: tuple[str, ...]) -> None:
    found = cells({**job(**spec), "status": status})
    assert (found["STATUS"], found["COMPLETIONS"], found["DURATION"]) == row


def test_cron_job_columns() -> None:
    assert cells({**cron_job(), "status": {"active": [{}], "lastScheduleTime": "2026-01-01T00:55:00Z"}}) == {
        "NAME": "thing", "SCHEDULE": "*/5 * * * *", "TIMEZONE": "<none>", "SUSPEND": "False", "ACTIVE": "1",
        "LAST SCHEDULE": "5m", "AGE": "60m",
    }  # fmt: skip
    assert cells(cron_job(suspend=True))["SUSPEND"] == "True"
