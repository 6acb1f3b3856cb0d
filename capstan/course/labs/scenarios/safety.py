"""Says which checks of a lab of scenarios limit the mark under the rubric `safety`.

If lab.yaml has `safety: true` on some checks, these are the whole list. Otherwise the type of each check decides, and
`safety: false` takes one out.
"""

from capstan.course.labs.definition import Lab
from capstan.course.labs.scenarios.fields import Trial
from capstan.course.labs.scenarios.preparing import check_names, prepared, trials_of

SAFETY_CHECKS = frozenset(
    """
    linearizable list-append rw-register set counter bank queue fencing-tokens unique-ids log
    serializable-sessions monotonic-reads read-your-writes monotonic-writes writes-follow-reads
    lost-writes phantom-writes duplicated-writes replicas-agree staleness
    lock-exclusive lease-not-early watch-order watch-complete watch-resumable crash-states
    invariant
    """.split()
)
"""The types of checks that only a lost write, a wrong answer or a forbidden state breaks. An `own` check may as well
judge speed, so only its author can tell."""


def safety_checks(lab: Lab, trial: Trial) -> list[str]:
    """Returns the trial's checks of safety, by the names that they have in lab.yaml."""
    trials = trials_of(lab)
    if trials.hidden_safety or any(points.safety for _, _, points in trials.checks()):
        return [name for name, points in trial.points.items() if points.safety]
    scenario = prepared(lab, trial.name).scenario
    found = []
    for name, check in zip(check_names(scenario), scenario.checks, strict=True):
        if trial.points[name].safety is None and check.check in SAFETY_CHECKS and check.expect == "ok":
            found.append(name)
    return found


def is_safety_rule(lab: Lab, rule: str) -> bool:
    trial = trials_of(lab).trial_of(rule)
    assert trial is not None
    return any(trial.rules[name] == rule for name in safety_checks(lab, trial))


def public_safety_rules(lab: Lab) -> list[str]:
    return [trial.rules[name] for trial in trials_of(lab).public() for name in safety_checks(lab, trial)]


def has_hidden_safety(lab: Lab) -> bool:
    """Returns whether a hidden trial has a check of safety, also in a students' package, which lacks that trial."""
    trials = trials_of(lab)
    return trials.hidden_safety or any(safety_checks(lab, trial) for trial in trials.trials.values() if trial.hidden)
