"""Joins what is known of a cluster's objects: Services with their endpoints and answers, pods with their owners."""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from capstan.ui.view import objects
from capstan.ui.view.objects import SYSTEM, Object
from cluster.api.meta import name_of, namespace_of

Summary = dict[str, Any]
"""What `objects.summary` returns."""
ENTRANCES = ("Service", "Ingress")
"""The kinds to which requests can be sent."""
_ADDRESSES = ("addresses", "notReadyAddresses")
_WAITS_BY_NATURE = ("Job", "PersistentVolumeClaim")
"""A Job that runs, or a claim that no pod needs yet, is no trouble."""


@dataclass(frozen=True, slots=True)
class Answer:
    """What the latest request from one machine got."""

    machine: str
    text: str
    tone: str


class Application:
    """The summaries of all objects. `show` is called with the id and the summary of each that changes, or with None."""

    def __init__(self, show: Callable[[str, Summary | None], None]) -> None:
        self._show = show
        self._own: dict[str, Summary] = {}
        self._ready: dict[str, tuple[int, int]] = {}
        self._answers: dict[str, Sequence[Answer]] = {}
        self._ingresses: set[str] = set()
        self._unwell: dict[str, Summary] = {}

    def take(self, kind: str, obj: Object, *, gone: bool) -> None:
        """Takes a change of an object that the page draws, or of Endpoints."""
        if kind == "Endpoints":
            id, subsets = f"Service/{namespace_of(obj)}/{name_of(obj)}", obj.get("subsets") or ()
            ready, others = ({a["ip"] for s in subsets for a in s.get(key) or ()} for key in _ADDRESSES)
            _set(self._ready, id, None if gone else (len(ready), len(ready | others)))
        else:
            id = objects.object_id(kind, obj)
            _set(self._own, id, None if gone else objects.summary(kind, obj))
            if kind == "Ingress":
                (self._ingresses.discard if gone else self._ingresses.add)(id)
        self._update(id)
        for ingress in self._ingresses if kind == "Service" else ():
            self._update(ingress)

    def answered(self, id: str, answers: Sequence[Answer] | None) -> None:
        """Takes the latest answers of a Service or an Ingress, or None when no more requests are sent."""
        _set(self._answers, id, answers)
        self._update(id)

    def _update(self, id: str) -> None:
        found = self._own.get(id)
        if found and found["kind"] in ENTRANCES:
            found = self._entrance(id, found)
        _set(self._unwell, id, found if found and _is_trouble(found) else None)
        self._show(id, found)

    def _entrance(self, id: str, own: Summary) -> Summary:
        found = dict(own)
        if id in self._ready:
            ready, known = self._ready[id]
            found["status"] = f"{ready} of {known} endpoints ready" if known else "no endpoints"
            found["tone"] = "fail" if not ready else "ok" if ready == known else "unknown"
        services = own.get("services", ()) if own["tone"] == "ok" else ()
        if missing := [name for name in services if f"Service/{own['namespace']}/{name}" not in self._own]:
            found |= {"status": f"there is no Service {missing[0]}", "tone": "fail"}
        if (answers := self._answers.get(id)) is not None:
            found |= {"answers": [asdict(answer) for answer in answers], "known": found["status"]}
            if wrong := [answer for answer in answers if answer.tone != "ok"]:
                text, count = Counter(answer.text for answer in wrong).most_common(1)[0]
                found["status"] += f"; {text}" + (
                    f" for {count} of {len(answers)} nodes" if count < len(answers) else ""
                )
                found["tone"] = "fail" if found["tone"] == "fail" or any(a.tone == "fail" for a in wrong) else "unknown"
        return found

    def troubles(self) -> list[str]:
        """Returns a sentence for each topmost owner of objects that are not well: the user's first, worst first."""
        groups: dict[str, list[Summary]] = {}
        for id, unwell in self._unwell.items():
            groups.setdefault(self._top(id), []).append(unwell)

        def rank(id: str) -> tuple[bool, bool, bool, str]:
            own, fails = self._own[id], any(part["tone"] == "fail" for part in groups[id])
            return own["namespace"] in SYSTEM, not fails, own["kind"] in ENTRANCES, id

        return [_sentence(self._unwell.get(id), self._own[id], groups[id]) for id in sorted(groups, key=rank)]

    def _top(self, id: str) -> str:
        seen = {id}  # owner references may form a circle
        while (owner := self._own[id].get("owner")) in self._own and owner not in seen:
            seen.add(id := owner)
        return id


def _set(values: dict[str, Any], key: str, value: Any) -> None:
    if value is None:
        values.pop(key, None)
    else:
        values[key] = value


def _is_trouble(summary: Mapping[str, Any]) -> bool:
    if summary["kind"] == "Node" or (summary.get("ended") and "owner" in summary):  # its owner tells if it is missed
        return False
    return summary["tone"] == "fail" or (summary["tone"] == "unknown" and summary["kind"] not in _WAITS_BY_NATURE)


def _sentence(unwell: Summary | None, top: Summary, parts: Sequence[Summary]) -> str:
    name = top["name"] if top["namespace"] == "default" else f"{top['namespace']}/{top['name']}"
    if all("placeholder" in part and part["tone"] != "fail" for part in parts):
        return f"{top['kind']} {name} runs a placeholder instead of its image."
    worst = min(parts, key=lambda part: (part["tone"] != "fail", part["kind"] != "Pod"))
    facts = dict.fromkeys(part["status"] for part in (unwell, worst) if part)
    return f"{top['kind']} {name} needs attention: {', '.join(facts)}."
