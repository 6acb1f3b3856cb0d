"""Rows about what recent versions of kubectl send, and what recent versions of Kubernetes serve. Data only."""

from tests.kubectl.row import Row, row

CRON_JOB = """
apiVersion: batch/v1
kind: CronJob
metadata: {name: rare}
spec:
  schedule: "0 0 1 1 *"
  jobTemplate:
    spec:
      podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [42]}}]}
      template:
        spec:
          restartPolicy: Never
          os: {name: linux}
          schedulingGates: [{name: example.com/wait}]
          containers: [{name: main, image: busybox}]
"""

CURRENT: dict[str, tuple[Row, ...]] = {
    "protobuf": (
        row("create -f -", "cronjob.batch/rare created", stdin=CRON_JOB),
        row("create job now --from=cronjob/rare -o yaml", "action: FailJob", "- 42", "example.com/wait", "name: linux"),
        row("create serviceaccount robot", "created"),
        row("create token robot --bound-object-kind Pod --bound-object-name gone", 'pods "gone" not found', status=1),
        row("create deployment web --image=nginx --replicas=0", "created"),
        row("autoscale deployment web --max=3 --memory=200Mi -o yaml", "averageValue: 200Mi"),
    ),
}  # fmt: skip
