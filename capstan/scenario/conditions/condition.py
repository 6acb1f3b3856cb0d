"""Conditions: sentences about observed state, read into `Condition`; what they may say is the table in `subjects`.

    kubelet-2 is NotReady            node worker-1 has taint node.kubernetes.io/unreachable      all nodes are Ready
    pods app=nginx ready >= 3        pods app=nginx on worker-1 = 0                      deployment nginx is rolled out
    store has no leader              leader:store changed                                operations ok >= 100

    condition := ["not"] [subject] [name] ["on" where] predicate [operator number | word] ["in" cluster]

The labels of `pods` may be followed by `where` and a query, which `pod_query` reads.

`is not`, `are not` and `has no` negate as well; `is gone` is `not exists`. The subject may be left out before a role
(leader:store), a host (kubelet-2) or a machine (worker-2): the predicate tells what is meant.
`capstan.execution` evaluates conditions.
"""

import difflib
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from capstan.scenario.conditions import object_condition
from capstan.scenario.conditions.subjects import OF_THE_WHOLE, SUBJECTS, Predicate
from capstan.scenario.model import Condition
from capstan.scenario.targets import pod_query, target
from cluster.api.pod_selectors import TERM, union_of
from cluster.base.errors import UsageError
from cluster.config.cluster_names import MEMBERS, split
from cluster.config.node_hosts import node_of_host

_HOST = re.compile(rf"({'|'.join(target.COMPONENTS)})-(\d+)", re.ASCII)
_MACHINE = re.compile(r"(master|worker)-(\d+)", re.ASCII)
_OPERATOR = re.compile(r"\s*(>=|<=|!=|==|<|>)\s*")
_COMPARED = re.compile(r"(?:([A-Za-z]+) ?)?(>=|<=|!=|==|=|<|>) ?(\S+)", re.ASCII)
_NUMBER = re.compile(r"\d+(\.\d+)?", re.ASCII)
_SELECTOR = rf"([-a-z0-9.]+/|([-a-z0-9.]+/)?{TERM}([,+]{TERM})*)"
_LABELS = re.compile(f"({union_of(_SELECTOR)})?", re.ASCII)
_WORD = re.compile(r"[A-Za-z0-9][-A-Za-z0-9_./:=]*", re.ASCII)
_POD_PRINTS = re.compile(rf"(?P<negated>not )?pod (?P<name>\S+) {pod_query.PRINTS} for {pod_query.COMMAND}")
_IN_CLUSTER = re.compile(r"(\S+ .+) in ([-\w]+)", re.DOTALL)
_QUALIFIED = re.compile(rf"[-a-z0-9]+\.(?:{_HOST.pattern}|{_MACHINE.pattern})", re.ASCII)
_BEFORE_HOSTS = ("node", "host", "machine", "on", "is", "not", "by")
_OTHER_WORDS = {"is gone": ("exists", True), "has no leader": ("has a leader", True), "is free": ("is held", True)}
"""Other words for a predicate, and whether they say the opposite."""


def parse(text: str) -> Condition:
    """The condition that `text` is. UsageError (without a place) with what would be right."""
    written = pod_query.tidy(text)
    if not written:
        raise UsageError("an empty condition", remedy="such as `store has a leader` or `pods app=nginx ready >= 3`")
    said, cluster = written, ""
    if not _POD_PRINTS.fullmatch(written) and (match := _IN_CLUSTER.fullmatch(written)):  # or it names a container
        said, cluster = match[1], match[2]
    said, cluster = _without_qualifiers(said, cluster, written)
    found = _parse(said, written)
    if cluster and found.subject in OF_THE_WHOLE:
        raise UsageError(f"{found.subject} belongs to no member in {written!r}", remedy=f"leave out `in {cluster}`")
    if cluster == MEMBERS and found.query:
        raise UsageError(f"a command cannot run in all members in {written!r}", remedy="name one: in east")
    if found.name.startswith("cluster:") and found.subject != "nodes":
        remedy = f"such as `cluster {found.name.partition(':')[2]} is NotReady`, or name one of its machines"
        raise UsageError(f"{found.name} is several machines in {written!r}", remedy=remedy)
    return replace(found, cluster=cluster)


def _without_qualifiers(said: str, cluster: str, written: str) -> tuple[str, str]:
    """Reads `east.worker-0 is Ready` as `worker-0 is Ready`, and returns that with the cluster in which it is meant."""
    words = pod_query.split(said, " ")
    for at, word in enumerate(words):
        if _QUALIFIED.fullmatch(word) and words[at - 1 : at] in ([], *([each] for each in _BEFORE_HOSTS)):
            stated, words[at] = split(word)
            if cluster not in ("", stated):
                raise UsageError(f"{written!r} names both {stated} and {cluster}", remedy="one cluster in a condition")
            cluster = stated
    return " ".join(words), cluster


def _parse(said: str, written: str) -> Condition:
    if of_object := object_condition.parse(said, written):
        return replace(of_object, name=_checked_name("object", of_object.name, written))
    if match := _POD_PRINTS.fullmatch(said):
        name, asked = _checked_name("pod", match["name"], written), pod_query.query_of(match, written)
        return Condition(written, "pod", name, "prints", negated=bool(match["negated"]), query=asked)
    before, query, after = pod_query.take(said, written)
    words = _words(f"{before} {after}")
    if query is None and "prints" not in words[2:]:
        return _sentence(words, written)
    if query and "pods" in words[:2] and (found := _sentence(words, written)).operator:
        return replace(found, query=query)
    forms = f"`pods app=redis {pod_query.EXAMPLE} = 1` or `{SUBJECTS['pod'].predicates['prints'].example}`"
    raise UsageError(f"{written!r} neither counts pods nor says what one pod prints", remedy=f"such as {forms}")


def _sentence(words: list[str], written: str) -> Condition:
    negated = words[0].lower() == "not"
    words = words[1:] if negated else words
    if words[:1] and words[0].lower() in ("all", "every") and len(words) > 1:
        words = ["nodes" if w == "node" else "are" if w == "is" and i == 1 else w for i, w in enumerate(words[1:])]
    subject, name, where, rest = _split(words, written)
    if subject:
        return _finish(written, (subject, name, where), rest, negated)
    return _bare(written, name, rest, negated)


def _words(written: str) -> list[str]:
    """Splits a condition at spaces and around operators, but not at the `!=` in the labels of `pods app!=web`."""
    words: list[str] = []
    for word in written.split():
        whole = words[-1:] == ["pods"] and _LABELS.fullmatch(word) and _names("pods", word.replace("!=", "="))
        words += [word] if whole else _OPERATOR.sub(r" \1 ", word).split()
    return words


def _split(words: Sequence[str], written: str) -> tuple[str, str, str, list[str]]:
    """Subject ("" if it was left out), name, where, the words of the predicate."""
    if not words:
        raise UsageError(f"{written!r} says nothing", remedy=f"begin with one of {', '.join(_spoken())}")
    first, rest = words[0], list(words[1:])
    if first in SUBJECTS and first != "role":
        subject = SUBJECTS[first]
        name = where = ""
        if subject.name.startswith("of "):
            if len(rest) > 1 and rest[0] == "of":
                name, rest = rest[1], rest[2:]
        elif subject.name and rest and not (subject.optional and not _names(first, rest[0])):
            name, rest = ("", rest) if _match(first, rest) else (rest[0], rest[1:])
        if subject.name and not subject.optional and not name:
            raise UsageError(f"{written!r} does not say which {first}", remedy=f"such as `{_example(first)}`")
        if subject.where and len(rest) > 1 and rest[0] == "on":
            where, rest = rest[1], rest[2:]
        return first, name, where, rest
    if target.is_target(first) or _HOST.fullmatch(first) or _MACHINE.fullmatch(first):
        return "", first, "", rest
    near = difflib.get_close_matches(first.lower(), _spoken(), n=1)
    remedy = f"did you mean {near[0]!r}?" if near else f"begin with one of {', '.join(_spoken())}, or a role or host"
    raise UsageError(f"unknown subject {first!r} in {written!r}", remedy=remedy)


def _spoken() -> list[str]:
    return [name for name in SUBJECTS if name != "role"]


def _names(subject: str, word: str) -> bool:
    """Whether this word is the (optional) name of the subject, and not the beginning of its predicate."""
    if word in ("on", "=", "!=", "==", "<", ">", "<=", ">="):
        return False
    if subject == "pods":
        return "=" in word and word.split("=")[0] not in SUBJECTS["pods"].predicates or word.endswith("/")
    return target.is_target(word)


def _example(subject: str) -> str:
    return next(iter(SUBJECTS[subject].predicates.values())).example


def _bare(written: str, name: str, rest: list[str], negated: bool) -> Condition:
    """The predicate determines the subject: worker-2 is NotReady (a node), worker-2 is down (a machine)."""
    is_role = ":" in name
    gives = (
        target.ROLES[name.partition(":")[0]].gives if is_role else "machines" if _MACHINE.fullmatch(name) else "hosts"
    )
    order = ["node", "host", "machine", "role"] if gives == "hosts" else ["node", "machine", "host", "role"]
    if is_role and rest in (["exists"], ["changed"]):
        order = ["role"]
    for subject in order:
        if _match(subject, rest) is not None and (is_role or subject != "role"):
            return _finish(written, (subject, name, ""), rest, negated)
    if not rest:
        raise UsageError(f"nothing is said of {name}", remedy=f"such as `{_example('role' if is_role else 'node')}`")
    known = [*SUBJECTS["node"].predicates, *SUBJECTS["host"].predicates]
    if ":" in name:
        known = [*SUBJECTS["role"].predicates, *known]
    raise UsageError(f"{' '.join(rest)!r} cannot be said of {name}", remedy=_suggest(" ".join(rest), known))


def _suggest(said: str, known: Sequence[str]) -> str:
    near = difflib.get_close_matches(said, known, n=1)
    return f"did you mean {near[0]!r}?" if near else f"one of {', '.join(known)}"


Match = tuple[str, str, float | str | None, bool]
"""Predicate, operator, value, whether the opposite is said."""


def _match(subject: str, words: Sequence[str]) -> Match | None:
    """What the words say of the subject, None if they say nothing that is in the table."""
    predicates = SUBJECTS[subject].predicates
    said = " ".join(words)
    if compared := _COMPARED.fullmatch(said):
        metric = (compared[1] or "count").lower()
        if metric in predicates and predicates[metric].takes == "number" and _NUMBER.fullmatch(compared[3]):
            value = float(compared[3])
            number = int(value) if value.is_integer() else value
            return metric, "=" if compared[2] == "==" else compared[2], number, False
        return None
    for spoken, opposite in ((said, False), *((s, True) for s in _positive(said))):
        found = _plain(predicates, spoken)
        if found is not None:
            return (*found[:3], found[3] != opposite)
    return None


def _positive(said: str) -> list[str]:
    """The sentence without its `not`: "is not Ready" -> "is Ready"."""
    if said.startswith(("is not ", "are not ")):
        verb, _, rest = said.split(" ", 2)
        return [f"{verb} {rest}"]
    if said.startswith(("has no ", "does not have ")):
        return ["has " + said.removeprefix("has no ").removeprefix("does not have ")]
    if said.startswith(("was not ", "does not exist")):
        return ["exists"] if said == "does not exist" else ["was " + said.removeprefix("was not ")]
    return []


def _plain(predicates: Mapping[str, Predicate], said: str) -> Match | None:
    folded = {name.lower(): name for name in predicates}
    other, opposite = _OTHER_WORDS.get(said.lower(), (said, False))
    name = folded.get(other.lower())
    if name is not None and predicates[name].takes == "":
        return name, "", None, opposite
    head, _, word = said.rpartition(" ")
    name = folded.get(head.lower())
    if name is not None and predicates[name].takes == "word" and _WORD.fullmatch(word):
        return name, "=", word, False
    return None


def _finish(written: str, about: tuple[str, str, str], rest: list[str], negated: bool) -> Condition:
    subject, name, where = about
    found = _match(subject, rest)
    if found is None:
        raise _unsaid(written, subject, rest)
    predicate, operator, value, opposite = found
    if subject == "role" and predicate == "is":
        target.parse(str(value))
        operator, opposite = ("!=", False) if opposite else ("=", False)
    name = _checked_name(subject, name, written)
    where = _node(where, written) if where and subject == "pods" else where
    if subject == "decisions" and where:
        target.parse(where)
    if subject == "event" and where and "/" not in where:
        raise UsageError(f"{where!r} is not an object in {written!r}", remedy="KIND/NAME, as pod/web-0")
    if subject == "placement" and where and predicate != "count":
        raise UsageError(f"only replicas are counted on one member in {written!r}", remedy=f"leave out `on {where}`")
    if subject == "pod" and predicate == "is on":
        value = _node(str(value), written)
    return Condition(written, subject, name, predicate, operator, value, negated != opposite, where)


def _unsaid(written: str, subject: str, rest: list[str]) -> UsageError:
    said = " ".join(rest)
    predicates = SUBJECTS[subject].predicates
    compared = _COMPARED.fullmatch(said)
    counted = [p for p, spec in predicates.items() if spec.takes == "number"]
    if compared and (compared[1] or "count") in counted:
        example = predicates[compared[1] or "count"].example
        return UsageError(f"{compared[3]!r} is not a number in {written!r}", remedy=f"such as `{example}`")
    if said in counted or not said:
        example = predicates[said].example if said else _example(subject)
        return UsageError(f"{written!r} does not say how it should be", remedy=f"such as `{example}`")
    if subject == "object" and said.startswith("is "):
        return UsageError(f"{said!r} cannot be said of any object", remedy=f"write `has condition {rest[-1]}`")
    metric = compared[1] if compared and compared[1] else said
    if predicates.get(metric) is not None and predicates[metric].takes == "word":
        return UsageError(
            f"a word is missing after {said!r} in {written!r}", remedy=f"such as `{predicates[metric].example}`"
        )
    return UsageError(f"{said!r} cannot be said of {subject} in {written!r}", remedy=_suggest(metric, list(predicates)))


def _checked_name(subject: str, name: str, written: str) -> str:
    if not name:
        return name
    if subject == "node":
        return _node(name, written)
    if subject == "hosts" and not name.startswith("shown:"):
        raise UsageError(f"{name!r} names no shown value in {written!r}", remedy=f"such as `{_example(subject)}`")
    if subject in ("host", "hosts", "machine", "role", "nodes"):
        target.parse(name)
        if subject == "role" and ":" not in name:
            raise UsageError(f"{name!r} is no role in {written!r}", remedy="such as leader:store")
        return name
    if subject == "pods":
        if not _LABELS.fullmatch(name):
            raise UsageError(f"{name!r} are no labels in {written!r}", remedy="such as app=nginx or app=nginx,tier=web")
        return name
    if subject in ("object", "placement") and "/" not in name:
        raise UsageError(f"{name!r} is not an object in {written!r}", remedy="KIND/NAME, as deployment/nginx")
    if not _WORD.fullmatch(name):
        raise UsageError(f"{name!r} is not a name in {written!r}", remedy=f"such as `{_example(subject)}`")
    return name


def _node(name: str, written: str) -> str:
    """A node's name, or a role: a kubelet or a proxy means its node."""
    target.parse(name)
    if node := node_of_host(name):
        return node
    if _HOST.fullmatch(name):
        raise UsageError(f"{name} is a program of a master, and no node, in {written!r}", remedy="such as worker-1")
    return name
