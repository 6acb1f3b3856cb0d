"""In these trials one raft member meets peers that the trial plays, so that each rule of a text is provoked."""

from functools import partial

from capstan.course.labs.trials.raft.bounds import election_bounds, log_bounds, read_bounds
from capstan.course.labs.trials.raft.busy import busy_disk
from capstan.course.labs.trials.raft.case import Case, only_once, sampled
from capstan.course.labs.trials.raft.disk_cases import disk_cases
from capstan.course.labs.trials.raft.election_cases import election_cases
from capstan.course.labs.trials.raft.history import histories
from capstan.course.labs.trials.raft.log_cases import log_cases
from capstan.course.labs.trials.raft.read_cases import read_cases

__all__ = ["RULES", "TRIALS", "Case", "disk_cases", "election_cases", "log_cases", "read_cases"]

RULES = {
    "election-timer": (
        "A member campaigns a random 1 to 2 timeouts after its start, campaign, lead, granted vote or valid Append",
        "Raft thesis 3.4",
    ),
    "steps-down": (
        "A member is a follower at its start, in a later term, and under a leader of its term",
        "Raft thesis 3.3, 3.4",
    ),
    "commit-what-matches": (
        "A follower commits what the leader has committed, but only as far as its log is known to match",
        "Raft thesis, figure 3.1",
    ),
    "quick-catch-up": (
        "A follower hints at where its log may match, and the leader goes back to there",
        "Raft thesis 3.5",
    ),
    "writes-in-parallel": ("A leader sends entries while its own disk is still writing them", "Raft thesis 10.2.1"),
    "read-confirmed": (
        "A read waits for a commit in the leader's term, and for a quorum's answer to a later Append",
        "Raft thesis 6.4",
    ),
    "lease-bounded": (
        "A lease runs from the sending of a confirmed Append, for an election timeout less the clock error",
        "Raft thesis 6.4.1",
    ),
    "lease-promised": (
        "A member ignores Votes for an election timeout after a leader's Append, and after its own start",
        "Raft thesis 4.2.3, 6.4.1",
    ),
    "requests-answered": (
        "Every Append, and every Vote of an earlier term, gets a reply with the member's term",
        "the lab's text",
    ),
    "leader-known": (
        "`leader` is empty until the leader of the member's term has reached it, and then names that leader",
        "the lab's text",
    ),
    "vote-granted": ("The first candidate of a term whose log is not behind gets the vote", "Raft thesis 3.4, 3.6.1"),
    "true-requests": (
        "A campaign asks each peer in the next term, and every request describes its sender's log",
        "Raft thesis, figure 3.1",
    ),
    "regular-heartbeats": ("A leader sends a heartbeat at once, and then every heartbeat_seconds", "Raft thesis 3.4"),
    "leader-appends": ("A leader appends one empty entry, and then one entry for each write", "Raft thesis 3.5, 6.4"),
    "entries-sent": (
        "A leader sends new entries at once, and with each heartbeat what a follower may lack",
        "Raft thesis 3.5",
    ),
    "few-entries": ("An entry is sent to a follower that answers, and is stored, at most 3 times", "the lab's text"),
    "ack-what-matches": (
        "A follower accepts an Append that matches, and acknowledges the entries that it shares with the leader",
        "Raft thesis 3.5",
    ),
    "quorum-commits": (
        "A leader commits an entry of its term that a quorum has, and its Appends carry the commit index",
        "Raft thesis 3.5",
    ),
    "state-restored": ("A member restarts as a follower with the term, vote and log of its disk", "Raft thesis 3.8"),
    "rounds-repeated": ("A follower repeats the round of its leader's Append in the reply", "the lab's text"),
    "reads-settled": (
        "A read gets one answer: the commit index once it is confirmed, or None when the lead is lost",
        "the lab's text",
    ),
}

TRIALS = {
    "election-cases": sampled(election_cases),
    "log-cases": sampled(log_cases),
    "disk-cases": sampled(disk_cases),
    "busy-disk": sampled(busy_disk),
    "read-cases": sampled(read_cases),
    "election-histories": sampled(partial(histories, writes=False)),
    "log-histories": sampled(partial(histories, writes=True)),
    "election-bounds": only_once(election_bounds),
    "log-bounds": only_once(log_bounds),
    "read-bounds": only_once(read_bounds),
}
