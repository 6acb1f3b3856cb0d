"""Says if a change of the timeline, such as a rollout or a scaling, came only when the faults were over.

A fault with `blocking: true` ends before the next entry begins, so a change that was meant to meet it does not. That is
no gap, since an experiment may as well ask whether changes work again after the healing.
"""

from capstan.checkers.fault_windows import fault_end, lasting
from capstan.history.run import Run


def late_change(run: Run) -> list[str]:
    """Returns wordings for the first such change, the longest first, or only "" if there is none.

    If the run has cuts, only those count, so that a slow disk that lasts all the time hides nothing."""
    faults = lasting(run)
    cuts = [fault for fault in faults if fault.did("cut")]
    windows = [(fault.since, fault_end(fault, run)) for fault in cuts or faults]
    ended = f"after the {'cut' if cuts else 'fault'} had ended"
    changes = [event for event in run.moments if event.role == "change"]
    for change in changes:
        ends = [end for since, end in windows if since <= change.time]
        if ends and max(ends) <= change.time:
            return [f"The change `{change.text}` came {ended}, not during it.", f"A change came {ended}."]
    return [""]
