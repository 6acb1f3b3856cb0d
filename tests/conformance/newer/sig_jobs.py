"""Jobs and CronJobs."""

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import count, eventually, exactly, expect, throughout
from tests.conformance.newer.objects import condition, job, labelled, mounting, name_of, pod, shell
from tests.conformance.newer.routines import (
    CONDITIONS,
    check_operations,
    check_writes,
    evict,
    ready_pods,
    untainted_nodes,
)

jobs = subject("[sig-apps] Job", kubelet=True)
cron = subject("[sig-apps] CronJob should")

INDEX = "batch.kubernetes.io/job-completion-index"
TWO_SCHEDULES = 150
ONLY_THE_FIRST_ENDS = "[ $JOB_COMPLETION_INDEX = 0 ] || exec sleep 3600"


def start_indexed(api, template, completions, **spec):
    spec = {"completionMode": "Indexed", "completions": completions, "parallelism": completions, **spec}
    api.of("Job").create("it", job(api, template, **spec))


def outcome(api):
    return api.of("Job").wait("it", condition(lambda type: type in ("Complete", "Failed")))


def run_indexed(api, script, completions, **spec):
    start_indexed(api, pod(shell(script), restartPolicy="Never"), completions, **spec)
    return outcome(api)


def on_exit_code(code, action):
    return {"rules": [{"action": action, "onExitCodes": {"operator": "In", "values": [code]}}]}


@jobs("should allow to use a pod failure policy to ignore failure matching on DisruptionTarget condition")
def evictions_are_ignored(api):
    """The first pod of each index leaves a file on the node and waits. Its successor finds the file and succeeds."""
    marker = "/data/$JOB_COMPLETION_INDEX"
    probe = {"exec": {"command": ["sh", "-c", f"test -e {marker}"]}, "periodSeconds": 2, "timeoutSeconds": 30}
    script = f"rm {marker} && exit; touch {marker}; exec sleep 3600"
    volume = {"name": "data", "hostPath": {"path": f"/tmp/{api.namespace}", "type": "DirectoryOrCreate"}}
    container = shell(script, volumeMounts=mounting("/data"), readinessProbe=probe)
    template = pod(container, restartPolicy="Never", volumes=[volume], nodeName=untainted_nodes(api)[0])
    rule = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget", "status": "True"}]}
    start_indexed(api, template, 3, backoffLimit=0, podFailurePolicy={"rules": [rule]})
    for each in ready_pods(api, 3):
        evict(api, name_of(each))
    expect(expect(outcome(api), condition("Complete"))["status"], {"succeeded": 3, "failed": None})


@jobs("should allow to use the pod failure policy on exit code to fail the job early")
def an_exit_code_fails_the_job(api):
    done = run_indexed(api, f"{ONLY_THE_FIRST_ENDS}; exit 7", 2, podFailurePolicy=on_exit_code(7, "FailJob"))
    expect(done, condition("Failed", reason="PodFailurePolicy"))


@jobs("should create pods for an Indexed job with completion indexes and specified hostname")
def indexes(api):
    expect(run_indexed(api, "echo $JOB_COMPLETION_INDEX; hostname", 4, parallelism=2), condition("Complete"))
    pods = api.of("Pod")
    logs = [(each["metadata"]["annotations"][INDEX], pods.get(f"{name_of(each)}/log")) for each in pods.list()]
    expect(sorted(logs), exactly([(index, f"{index}\nit-{index}\n") for index in "0123"]))


@jobs("should execute all indexes despite some failing when using backoffLimitPerIndex")
def backoff_per_index(api):
    done = run_indexed(api, "exit `expr $JOB_COMPLETION_INDEX % 2`", 4, backoffLimitPerIndex=1)
    expect(done, condition("Failed", reason="FailedIndexes"))
    expect(done["status"], {"completedIndexes": "0,2", "failedIndexes": "1,3", "succeeded": 2, "failed": 4})


@jobs("should mark indexes as failed when the FailIndex action is matched in podFailurePolicy")
def an_exit_code_fails_its_index(api):
    policy = on_exit_code(1, "FailIndex")
    done = run_indexed(api, "exit $JOB_COMPLETION_INDEX", 2, backoffLimitPerIndex=1, podFailurePolicy=policy)
    expect(done, condition("Failed"))
    expect(done["status"], {"completedIndexes": "0", "failedIndexes": "1", "succeeded": 1, "failed": 1})


@jobs("should terminate job execution when the number of failed indexes exceeds maxFailedIndexes")
def too_many_failed_indexes(api):
    done = run_indexed(api, "exit 1", 4, parallelism=1, backoffLimitPerIndex=0, maxFailedIndexes=0)
    expect(done, condition("Failed", reason="MaxFailedIndexesExceeded"))
    expect(done["status"], {"failedIndexes": "0", "failed": 1})


SOME_PENDING = "rule should succeeded even when some indexes remain pending"


@jobs("with successPolicy should succeeded when all indexes succeeded", "true", {"succeededCount": 3}, "0-2")
@jobs(f"with successPolicy succeededCount {SOME_PENDING}", ONLY_THE_FIRST_ENDS, {"succeededCount": 1}, "0")
@jobs(f"with successPolicy succeededIndexes {SOME_PENDING}", ONLY_THE_FIRST_ENDS, {"succeededIndexes": "0"}, "0")
def success_policy(api, script, rule, completed):
    done = run_indexed(api, script, 3, parallelism=2, successPolicy={"rules": [rule]})
    expect(done, condition("SuccessCriteriaMet", reason="SuccessPolicy"))
    expect(done, condition("Complete", reason="SuccessPolicy"))
    expect(done["status"], {"completedIndexes": completed, "active": None, "ready": 0, "terminating": 0})


@jobs("should apply changes to a job status")
def status(api):
    api.of("Job").create("it", job(api, parallelism=2))
    api.of("Job").wait("it", {"status": {"ready": 2}})
    patch = CONDITIONS[0] | {"metadata": {"annotations": {"patched": "yes"}}}
    check_writes(api.of("Job"), "it/status", patch, CONDITIONS[1])


@jobs("should manage the lifecycle of a job", kubelet=False)
def lifecycle(api):
    check_operations(api, "Job", job(api, suspend=True), [{}, {"spec": {"suspend": False}}])


def cron_job(api, schedule="* * * * *", **spec):
    return {"spec": {"schedule": schedule, "jobTemplate": labelled(**api.labels) | job(api), **spec}}


@cron("not schedule jobs when suspended [Slow]")
def suspended(api):
    api.of("CronJob").create("it", cron_job(api, suspend=True))
    throughout(TWO_SCHEDULES, api.of("Job").list, [])


def first_job(api, policy):
    api.of("CronJob").create("it", cron_job(api, concurrencyPolicy=policy))
    return api.of("CronJob").wait("it", {"status": {"active": count(1)}})["status"]["active"][0]["name"]


@cron("not schedule new jobs when ForbidConcurrent [Slow]")
def forbid(api):
    first = first_job(api, "Forbid")
    throughout(TWO_SCHEDULES, api.of("Job").names, {first})


@cron("replace jobs when ReplaceConcurrent")
def replace(api):
    first = first_job(api, "Replace")
    expect(eventually(api.of("Job").names, lambda names: names - {first}), count(1))


@cron("schedule multiple jobs concurrently")
def allow(api):
    first_job(api, "Allow")
    api.of("CronJob").wait("it", {"status": {"active": count(2)}})
    eventually(api.of("Job").list, lambda found: sum(each["status"].get("active", 0) for each in found) >= 2)


@cron("support CronJob API operations")
def cron_operations(api):
    changes = [{"spec": {"schedule": schedule}} for schedule in ("@daily", "5 4 * * ?")]
    statuses = [{"status": {"lastScheduleTime": f"2024-01-0{day}T00:00:00Z"}} for day in (1, 2)]
    check_operations(api, "CronJob", cron_job(api, suspend=True), changes, statuses)
