"""Lets the simulator judge the explainer's causes.

    python -m tests.capstan.why.judge FIRST LAST

Each seed draws a run with several faults, and asks about each replaced pod, marked node and new leader. An answer is
confirmed if the same happens with only the faults that it names, and does not happen without faults.
"""

import asyncio
import json
import sys
from collections import Counter
from collections.abc import Collection, Sequence
from functools import cache
from pathlib import Path
from random import Random
from typing import NamedTuple

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import Runner
from capstan.history.run import Run
from capstan.scenario.model import Scenario
from capstan.scenario.reader import read
from capstan.why.answer import Answer
from capstan.why.explainer import Explainer
from capstan.why.formats import as_text
from capstan.why.loading import evidence_of_run
from cluster.api import meta, views
from cluster.sim import SimWorld
from tests.capstan.why.drawn_faults import SECONDS, WORKERS, Layout, Planted, draw
from tests.capstan.why.reactions import Reaction, leaders, reactions_in, reactions_of
from tests.zoo.objects import pod, workload

BAR = 0.95
SEEDS_PER_CLUSTER = 5
"""So many seeds strike the same cluster, and share its run without faults."""
Happening = tuple[str, str]
"""The kind of a reaction, and its workload, node or role."""


class Judged(NamedTuple):
    seed: int
    faults: Sequence[Planted]
    reaction: Reaction
    answer: Answer
    named: frozenset[str]
    is_confirmed: bool

    @property
    def blames_harmless(self) -> bool:
        return any(fault.is_harmless and fault.name in self.named for fault in self.faults)

    def __str__(self) -> str:
        flaw = "names a harmless fault" if self.blames_harmless else "is not confirmed"
        lines = [f"seed {self.seed}: the answer for {self.reaction.subject} at {self.reaction.time:.2f} s {flaw}"]
        for fault in self.faults:
            named, harmless = "named" if fault.name in self.named else "", "harmless" if fault.is_harmless else ""
            lines.append(f"  {named:5} {harmless:8} {fault.at:.2f} s {json.dumps(fault.entry)}")
        return "\n".join([*lines, as_text(self.answer)])


def drawn(seed: int) -> tuple[int, list[Planted]]:
    """Returns the seed of the cluster, and the faults that strike it."""
    cluster = seed // SEEDS_PER_CLUSTER
    return cluster, draw(Random(seed), _without_faults(cluster)[0])


def judge(seed: int) -> list[Judged]:
    cluster, faults = drawn(seed)
    _, anyway = _without_faults(cluster)
    run = play(cluster, faults)
    explainer, names = Explainer(evidence_of_run(run)), {fault.id: fault.name for fault in run.strikes}
    by_cause: dict[frozenset[str], list[tuple[Reaction, Answer]]] = {}
    for reaction in reactions_of(run):
        answer = explainer.explain(reaction.subject, at=reaction.time)
        by_cause.setdefault(frozenset(names[id] for id in answer.faults), []).append((reaction, answer))
    judged = []
    for named, asked in by_cause.items():
        kept, wanted = [fault for fault in faults if fault.name in named], {reaction[:2] for reaction, _ in asked}
        caused = happenings(play(cluster, kept, wanted)) - anyway if kept else set()
        judged += [Judged(seed, faults, reaction, answer, named, reaction[:2] in caused) for reaction, answer in asked]
    return judged


def happenings(run: Run) -> set[Happening]:
    return {reaction[:2] for reaction in reactions_of(run)}


def play(cluster: int, faults: Sequence[Planted], wanted: Collection[Happening] = ()) -> Run:
    """Plays the timeline without the healing after it, or only until all that is `wanted` has happened."""
    with SimWorld(cluster, tolerate_exits=True) as world:
        runner = Runner(world, _scenario(cluster, faults), cluster)

        def is_over() -> bool:
            if "timeline" not in runner.log.phases:
                return False
            began = runner.log.phases["timeline"][0]
            if runner.log.now() >= began + SECONDS:
                return True
            found = reactions_in(runner.log.events.with_keys(("Pod", "Node")), world.notes("role"), began)
            return bool(wanted) and {reaction[:2] for reaction in found}.issuperset(wanted)

        async def watch() -> Run:
            task = asyncio.ensure_future(runner.run())
            while not is_over():
                assert not task.done(), task.result() or runner.log.problem
                await asyncio.sleep(0.5)
            run = await runner.result()
            while task.cancel():  # the first cancellation only makes it begin to heal
                await asyncio.wait([task], timeout=0.001)
            return run

        return world.run(watch())


@cache
def _without_faults(cluster: int) -> tuple[Layout, set[Happening]]:
    run = play(cluster, ())
    roles = {role: _number(note[2]) for role, note in leaders(note for note in run.records if note[4] == "role")}
    pods = [event.object for event in run.events if event.kind == "Pod" and views.pod_node(event.object)]
    places = {meta.name_of(each): _number(views.pod_node(each)) for each in pods}
    return Layout(_masters(cluster), roles, places), happenings(run)


def _number(host: str) -> int:
    return int(host.rpartition("-")[2])


def _masters(cluster: int) -> int:
    """A run with one master costs half as much."""
    return 1 if cluster % 3 == 2 else 3


def _scenario(cluster: int, faults: Sequence[Planted]) -> Scenario:
    brief = {
        "tolerations": [
            {"key": f"node.kubernetes.io/{key}", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}
            for key in ("unreachable", "not-ready")
        ],
        "terminationGracePeriodSeconds": 1,
    }
    server = pod("x", **brief)["spec"]
    task = pod("x", "busybox", command=["sleep", "9999"], restartPolicy="Never", **brief)["spec"]
    objects = [
        workload("Deployment", "web", replicas=3, pod=server),
        workload("Deployment", "api", replicas=1, pod=server),
        workload("StatefulSet", "db", replicas=2, serviceName="db", pod=server),
        {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"}, "spec": {"template": {"spec": task}}},
    ]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "masters": _masters(cluster), "workers": WORKERS, "objects": objects},
        "steadyState": ["pods default/ ready = 7"],
        "duration": f"{SECONDS + 1}s",
        "checks": ["faults-hit"],
    }
    if faults:  # each has a lane of its own, so that one that waits for the API delays no other
        entries = [{**fault.entry, "name": fault.name} for fault in faults]
        lanes = [[{"wait": f"{fault.at}s"}, entry] for fault, entry in zip(faults, entries, strict=True)]
        document["timeline"] = [{"parallel": [{"sequence": lane} for lane in lanes]}]
    return read(json.dumps(document), "drawn.yaml", Path(__file__).parent, CHECKS)


def misses(judged: Sequence[Judged]) -> str:
    return "".join(f"{each}\n\n" for each in judged if each.blames_harmless or not each.is_confirmed)


def meets_the_bar(judged: Sequence[Judged]) -> bool:
    confirmed = sum(each.is_confirmed for each in judged)
    return confirmed >= BAR * len(judged) > 0 and not any(each.blames_harmless for each in judged)


def main(first: int, last: int) -> int:
    judged: list[Judged] = []
    for seed in range(first, last + 1):
        found = judge(seed)
        print(misses(found), end="", flush=True)
        judged += found
    confirmed = Counter(each.reaction.kind for each in judged if each.is_confirmed)
    for kind, asked in Counter(each.reaction.kind for each in judged).items():
        print(f"{kind}: {confirmed[kind]} of {asked} confirmed")
    print(f"{last - first + 1} runs: {confirmed.total()} of {len(judged)} answers confirmed")
    print(f"answers that name a harmless fault: {sum(each.blames_harmless for each in judged)}")
    print(f"answers by the number of their faults: {dict(sorted(Counter(len(each.named) for each in judged).items()))}")
    return 0 if meets_the_bar(judged) else 1


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), int(sys.argv[2])))
