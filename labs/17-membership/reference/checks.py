"""Compares the answers that the monitor has recorded with the times at which the members were down."""

import math

NOTICE_SECONDS = 4
LATE_SECONDS = 2  # a fault's last messages may arrive so long after its end


def truth(run, name, time):
    """Returns "running" or "down" if the member has been that for long enough, and else None."""
    since = time - NOTICE_SECONDS
    downtimes = [(each["start"], each["end"] or math.inf) for each in run["downtimes"] if each["host"] == name]
    if any(start <= since and time <= end for start, end in downtimes):
        return "down"
    return None if since < 0 or any(start <= time and since <= end for start, end in downtimes) else "running"


def mistake(run, answer):
    member, time, listed = answer["subject"], answer["time"], answer["facts"]["listed"]
    if listed is None:
        return f"{member} has not answered with a list"
    for name in (name for name in run["hosts"] if name.startswith("member-")):
        state = truth(run, name, time)
        if state == ("down" if name in listed else "running"):
            lists = "lists" if name in listed else "does not list"
            return f"{member} {lists} {name}, which has been {state} for {NOTICE_SECONDS} s"
    return None


def judge(run, since):
    answers = [each for each in run["decisions"] if each["time"] >= since]
    answers = [each for each in answers if truth(run, each["subject"], each["time"]) == "running"]
    for answer in answers:
        if reason := mistake(run, answer):
            return {"verdict": "violated", "reason": reason, "decisions": [answer["index"]]}
    return {"verdict": "ok" if answers else "unknown", "reason": f"{len(answers)} answers were right"}


def lists_are_right(run):
    """Each list has the members that have been running, and none that has been down."""
    return judge(run, 0)


def lists_recover(run):
    """The lists are right again after the last fault."""
    last = max((fault["end"] or fault["start"] for fault in run["faults"]), default=0)
    return judge(run, last + LATE_SECONDS + NOTICE_SECONDS)
