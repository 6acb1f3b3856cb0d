"""The group batch."""

from cluster.api.batch import defaults, printers, schema, status_rules, strategy, validation
from cluster.api.kind import Kind
from cluster.api.schemas.schema import REGISTRY
from cluster.api.schemas.strategy import init_status

REGISTRY.declare(schema.FIELDS, defaults.DEFAULTS)
KINDS = (
    Kind("Job", "batch", "v1", "jobs", "job", status=True, fields=("status.successful",), validate=validation.job,
         validate_update=validation.job_update, prepare=strategy.prepare_job, categories=("all",),
         validate_status_update=status_rules.status_update, printer=printers.JOB),
    Kind("CronJob", "batch", "v1", "cronjobs", "cronjob", ("cj",), status=True, validate=validation.cron_job,
         prepare=init_status, categories=("all",), printer=printers.CRON_JOB),
)  # fmt: skip
