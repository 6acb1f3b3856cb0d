"""Rows about Jobs and CronJobs at work. Data only."""

from tests.kubectl.row import Row, row, until

PARTS = """
apiVersion: batch/v1
kind: Job
metadata: {name: parts}
spec:
  completions: 3
  parallelism: 3
  completionMode: Indexed
  ttlSecondsAfterFinished: 3600
  template:
    spec:
      restartPolicy: Never
      containers: [{name: main, image: busybox, command: [sh, -c, "echo part $JOB_COMPLETION_INDEX"]}]
"""
BAD = """
apiVersion: batch/v1
kind: Job
metadata: {name: bad}
spec:
  backoffLimit: 0
  template: {spec: {restartPolicy: Never, containers: [{name: main, image: busybox, command: [sh, -c, "exit 7"]}]}}
"""

JOBS: dict[str, tuple[Row, ...]] = {
    "jobs": (
        row("create job sums --image=busybox -- echo five", "job.batch/sums created"),
        row("wait --for=condition=Complete job/sums --timeout=2m", "job.batch/sums condition met"),
        row("get job sums", r"^sums +Complete +1/1 +\d+s "),
        row("get pods -l job-name=sums", r"^sums-\w{5} +0/1 +Completed +0 "),
        row("logs job/sums", "^five$"),
        until("describe job sums", r"^Pods Statuses: +0 Active \(0 Ready\) / 1 Succeeded / 0 Failed",
            "SuccessfulCreate .*job-controller +Created pod: sums-", "Completed .*job-controller +Job completed"),
        row("create -f -", "job.batch/bad created", stdin=BAD),
        row("wait --for=condition=Failed job/bad --timeout=2m", "job.batch/bad condition met"),
        row("get job bad", r"^bad +Failed +0/1 "),
        until("describe job bad", "BackoffLimitExceeded .*Job has reached the specified backoff limit"),
        row("create -f -", "job.batch/parts created", stdin=PARTS),
        row("wait --for=condition=Complete job/parts --timeout=2m", "job.batch/parts condition met"),
        row("describe job parts", "^Completion Mode: +Indexed", "^Completed Indexes: +0-2"),
        row("logs -l batch.kubernetes.io/job-completion-index=2", "^part 2$"),
        row("patch job parts -p '{\"spec\":{\"ttlSecondsAfterFinished\":0}}'", "job.batch/parts patched"),
        row("wait --for=delete job/parts --timeout=2m"),
        row("create job waits --image=busybox -- sleep 600", "job.batch/waits created"),
        until("get job waits", r"^waits +Running +0/1 "),
        row("patch job waits -p '{\"spec\":{\"suspend\":true}}'", "job.batch/waits patched"),
        row("wait --for=condition=Suspended job/waits --timeout=2m", "job.batch/waits condition met"),
        until("get pods -l job-name=waits", "No resources found"),
        row("delete job waits", 'job.batch "waits" deleted'),
    ),
    "cronjobs": (
        row("create cronjob tick --image=busybox --schedule='0 0 1 1 *' -- echo tock", "cronjob.batch/tick created"),
        row("create job now --from=cronjob/tick", "job.batch/now created"),
        row("wait --for=condition=Complete job/now --timeout=2m", "job.batch/now condition met"),
        row("logs job/now", "^tock$"),
        until("get cj tick -o jsonpath={.status.lastSuccessfulTime}", "^20"),
        row("delete cj tick", 'cronjob.batch "tick" deleted'),
        row("wait --for=delete job/now --timeout=2m"),
    ),
}  # fmt: skip

JOB_WALK_THROUGH = (
    row("apply -f scenarios/manifests/job-indexed.yaml", "job.batch/parts created"),
    row("wait --for=condition=Complete job/parts", "job.batch/parts condition met"),
    row("logs -l batch.kubernetes.io/job-completion-index=3", "^part 3$"),
    row("get job parts -o jsonpath={.status.completedIndexes}", "^0-4$"),
    row("create cronjob tick --image=busybox --schedule='* * * * *' -- date", "cronjob.batch/tick created"),
    row("create job now --from=cronjob/tick", "job.batch/now created"),
    row("wait --for=condition=Complete job/now", "job.batch/now condition met"),
    row("logs job/now", r"\d\d:\d\d:\d\d"),
    row("get jobs", "^parts +Complete +5/5 ", "^now +Complete +1/1 "),
    row("delete cj tick"),
    row("delete job parts"),
)
"""The commands of docs/course/kubernetes-lessons.md, each with what it shows."""
