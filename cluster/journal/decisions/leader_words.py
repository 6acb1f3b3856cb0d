"""The sentences for the decisions of the store's members, the apiservers and the candidates for Leases."""

from collections.abc import Callable, Mapping
from typing import Any

from cluster.base.wording import in_series

Facts = Mapping[str, Any]

_OBJECTIONS = {
    "leader": "a leader may still be in office",
    "voted": "{rival} has its support in that term",
    "term": "that term has already begun",
    "log": "its own log is more up to date",
}
_SYMPTOMS = {
    "silent": "gets no answer from {}",
    "refusing": "is refused by {}",
    "leaderless": "finds no leader at {}",
    "storeless": "cannot reach the store through {}",
}


def _seconds(facts: Facts) -> str:
    seconds = facts["seconds"]
    return f"{round(seconds, 2 if seconds < 1 else 1):g} s"


def _timeout(facts: Facts) -> str:
    return f"got no heartbeat from the leader {facts['leader']} for {_seconds(facts)}, and called an election"


def _no_majority(facts: Facts) -> str:
    silent, refused = in_series(facts["silent"]), in_series(facts["refused"])
    if silent and refused:
        return f"cannot be elected: it gets no answer from {silent}, and no vote from {refused}"
    if silent:
        return f"cannot be elected: it gets no answer from {silent}"
    return f"cannot be elected: it gets no vote from {refused}"


def _pre_vote(facts: Facts) -> str:
    if not facts["voters"]:
        return "passed the pre-vote as the only voter"
    return f"learnt in a pre-vote that {in_series(facts['voters'])} would vote for it"


def _term(facts: Facts) -> str:
    if "source" not in facts:
        return f"began term {facts['term']} as a candidate, and asked for votes"
    if facts["led"]:
        return f"learnt of term {facts['term']} from {facts['source']}, and stepped down"
    return f"learnt of term {facts['term']} from {facts['source']}"


def _vote_refused(facts: Facts) -> str:
    vote = "pre-vote" if facts["pre"] else "vote"
    objection = _OBJECTIONS[facts["objection"]].format_map(facts)
    return f"gave {facts['candidate']} no {vote} for term {facts['term']}, since {objection}"


def _won(facts: Facts) -> str:
    if not facts["voters"]:
        return f"became leader in term {facts['term']} as the only voter"
    return f"became leader in term {facts['term']} with the votes of {in_series(['itself', *facts['voters']])}"


def _truncate(facts: Facts) -> str:
    first, last = facts["first"], facts["last"]
    entries = f"entry {first}" if first == last else f"entries {first} to {last}"
    which = entries if facts.get("unsafe") else f"uncommitted {entries}"
    return f"overwrote its {which} with the log of the leader {facts['leader']}"


def _lost_quorum(facts: Facts) -> str:
    return f"got no answer from {in_series(facts['silent'])} for {_seconds(facts)}, and stepped down"


def _no_commit(facts: Facts) -> str:
    if not facts["missing"]:
        return f"cannot commit entry {facts['index']}, which no majority has on disk yet"
    return f"cannot commit entry {facts['index']}: it has no acknowledgement from {in_series(facts['missing'])}"


def _commit(facts: Facts) -> str:
    members = in_series(facts["members"])
    if earlier := facts.get("earlier_term"):
        return f"committed entry {facts['index']} of the earlier term {earlier} by counting its copies on {members}"
    if facts["stalled"]:
        return f"committed again, up to entry {facts['index']}, which {members} had stored"
    return f"made the first commit of term {facts['term']}: {members} had stored entry {facts['index']}"


def _requests_fail(facts: Facts) -> str:
    servers: dict[str, list[str]] = {}
    for server, symptom in facts["servers"].items():
        servers.setdefault(symptom, []).append(server)
    return ", and ".join(_SYMPTOMS[symptom].format(in_series(names)) for symptom, names in servers.items())


def _lease_acquired(facts: Facts) -> str:
    if facts["own"]:
        return f"saw no renewal of its own former Lease for {_seconds(facts)}, and became leader"
    if facts["holder"]:
        return f"saw no renewal of the Lease by {facts['holder']} for {_seconds(facts)}, and became leader"
    if facts["released_by"]:
        return f"took the Lease that {facts['released_by']} had released, and became leader"
    return "found the Lease free, and became leader"


def _lease_lost(facts: Facts) -> str:
    if facts["holder"]:
        return f"found that {facts['holder']} had taken the Lease, and stopped leading"
    return f"could not renew its Lease for {_seconds(facts)}, and stopped leading"


def _eviction_refused(facts: Facts) -> str:
    budgets = in_series([budget.rpartition("/")[2] for budget in facts["budgets"]])
    if len(facts["budgets"]) > 1:
        return f"refused to evict {facts['name']}, which the budgets {budgets} all select"
    counts = f"needs {facts['needs']} of its pods healthy, and has {facts['healthy']}"
    return f"refused to evict {facts['name']}, since the budget {budgets} {counts}"


SENTENCES: Mapping[str, str | Callable[[Facts], str]] = {
    "eviction-refused": _eviction_refused,
    "raft-timeout": _timeout,
    "raft-no-leader": "knows no leader, and waits for one to be elected",
    "raft-no-majority": _no_majority,
    "raft-pre-vote": _pre_vote,
    "raft-pre-vote-granted": "gave {candidate} its pre-vote for term {term}",
    "raft-term": _term,
    "raft-vote": "voted for {candidate} in term {term}, whose log was as up to date as its own",
    "raft-vote-refused": _vote_refused,
    "raft-won": _won,
    "raft-follow": "began to follow {leader}, the leader of term {term}",
    "raft-truncate": _truncate,
    "raft-lost-quorum": _lost_quorum,
    "raft-transfer": "handed the leadership over to {to}",
    "raft-removed": "committed its own removal from the store, and stepped down",
    "raft-no-commit": _no_commit,
    "raft-commit": _commit,
    "requests-fail": _requests_fail,
    "requests-served": "had a request served again, by {server}",
    "apiserver-unready": "is not ready and turns clients away, since {checks} checks of the store have failed",
    "apiserver-ready": "passed {checks} checks of the store, and took clients again",
    "program-exits": "exited with code {code}: {reason}",
    "lease-acquired": _lease_acquired,
    "lease-lost": _lease_lost,
    "lease-released": "ended its work, and released the Lease",
}
