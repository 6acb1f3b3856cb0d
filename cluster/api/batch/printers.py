"""How `kubectl get` prints Jobs and CronJobs."""

from cluster.api import meta
from cluster.api.meta import Object, name_of, parse_time
from cluster.api.printers import (
    NONE,
    TEMPLATE_COLUMNS,
    UNSET,
    Printer,
    age,
    format_age,
    human_duration,
    template_cells,
)

_STATES = ("Suspended", "FailureTarget", "SuccessCriteriaMet")


def _is_true(obj: Object, type: str) -> bool:
    found = meta.condition(obj, type)
    return found is not None and found.get("status") == "True"


def job_status(job: Object) -> str:
    """One word: Complete, Failed, Terminating, Suspended, ... or Running."""
    if _is_true(job, "Complete"):
        return "Complete"
    if _is_true(job, "Failed"):
        return "Failed"
    if meta.deleting(job):
        return "Terminating"
    return next((state for state in _STATES if _is_true(job, state)), "Running")


def _completions(job: Object) -> str:
    spec, done = job.get("spec") or {}, (job.get("status") or {}).get("succeeded") or 0
    if spec.get("completions") is not None:
        return f"{done}/{spec['completions']}"
    parallel = spec.get("parallelism") or 0
    return f"{done}/1 of {parallel}" if parallel > 1 else f"{done}/1"


def _duration(job: Object, now: float) -> str:
    status = job.get("status") or {}
    if not status.get("startTime"):
        return ""
    end = parse_time(status["completionTime"]) if status.get("completionTime") else now
    return human_duration(end - parse_time(status["startTime"]))


def _job(job: Object, now: float) -> list[str]:
    cells = [name_of(job), job_status(job), _completions(job), _duration(job, now), age(job, now)]
    return [*cells, *template_cells(job)]


def _cron_job(found: Object, now: float) -> list[str]:
    spec, status = found.get("spec") or {}, found.get("status") or {}
    suspend = spec.get("suspend")
    last = status.get("lastScheduleTime")
    return [
        name_of(found),
        spec.get("schedule") or "",
        spec.get("timeZone") or NONE,
        UNSET if suspend is None else str(bool(suspend)),
        str(len(status.get("active") or ())),
        format_age(last, now) if last else NONE,
        age(found, now),
        *template_cells(spec.get("jobTemplate") or {}),
    ]


JOB = Printer(("NAME", "STATUS", "COMPLETIONS", "DURATION", "AGE", *TEMPLATE_COLUMNS), _job)
CRON_JOB = Printer(
    ("NAME", "SCHEDULE", "TIMEZONE", "SUSPEND", "ACTIVE", "LAST SCHEDULE", "AGE", *TEMPLATE_COLUMNS), _cron_job
)
