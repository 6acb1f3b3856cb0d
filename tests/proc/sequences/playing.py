"""Draws a sequence, plays it with its undos and again without what they have undone, and runs its scenario.

The cluster has its own process, as after `up --world sim`, and each command runs in this one. One cluster serves many
sequences: it goes back to its beginning for each play, and its digest has to show that it is there.
"""

import asyncio
import io
import json
import re
import shlex
import shutil
import subprocess
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import partial
from random import Random

import yaml

from capstan.cli.exit_status import INTERRUPTED
from capstan.cli.main import main
from capstan.execution.runner import Runner
from capstan.scenario import files
from cluster.base import chance
from cluster.proc.layout import Layout
from cluster.sim import SimWorld
from tests.proc.sequences import recipes, states
from tests.subnets import free_subnet

_BEGINNING = "1s"
_SETTLING = "3.3s"
"""No fault of a recipe ends at about that time after its command."""
_UNREPEATABLE = "kubectl drain"
"""Its requests race in real time, so two plays of it differ. It is therefore undone at once, and only then saved."""
_MOST_SHOWN = 5
_LEFT_OUT = "This file leaves out: "


class Cluster:
    def __init__(self, folder):
        self.folder = folder
        self.layout = Layout.of(folder / ".capstan" / "dev")
        self.digest = ""

    def attempt(self, line):
        """Returns the exit status of a command line, and what it has printed on each stream."""
        words = shlex.split(line)
        if words[0] == "kubectl":
            options = ["--kubeconfig", self.layout.root / "kubeconfig", "--cache-dir", self.folder / "cache"]
            done = subprocess.run([*words, *options], cwd=self.folder, capture_output=True, text=True, check=False)
            return done.returncode, done.stdout, done.stderr
        context, out, err = copy_context(), io.StringIO(), io.StringIO()
        context.run(chance.SOURCE.set, Random(line))  # so that `one of` means the same in both plays
        with redirect_stdout(out), redirect_stderr(err):
            status = context.run(main, ["-C", str(self.folder), *words])
        if status == INTERRUPTED:  # the command has taken a Ctrl-C that was meant for this program
            raise KeyboardInterrupt
        assert "a bug at" not in err.getvalue(), f"{line}: {err.getvalue()}"
        return status, out.getvalue(), err.getvalue()

    def run(self, line):
        status, out, err = self.attempt(line)
        assert status == 0, f"{line}: exit status {status}\n{out}{err}"
        return out

    def time(self):
        return json.loads(self.run("time -o json"))

    def log(self):
        return json.loads(self.run("time log -o json"))

    def begin_anew(self):
        self.run(f"time back --at {_BEGINNING}")
        digest = self.time()["digest"]
        assert digest == (self.digest or digest), "the cluster has not gone back to its beginning"
        self.digest = digest
        for folder in self.folder.glob("run-*"):
            shutil.rmtree(folder)


def _up(masters):
    return "up --world sim --masters 1" if masters == 1 else f"up --world sim --masters {masters} --cloud"


@contextmanager
def cluster_in(folder, masters):
    folder.mkdir()
    for name, documents in recipes.FILES.items():
        (folder / name).write_text(yaml.safe_dump_all(documents))
    cluster = Cluster(folder)
    with free_subnet() as subnet:
        try:
            cluster.run(f"{_up(masters)} --subnet {subnet}")
            for line in ("time stop", "time step 1s", "time back --at 300ms", "apply -f start.yaml", "time step 1s"):
                cluster.run(line)
            if shutil.which("kubectl"):
                cluster.run("kubectl api-resources")  # it fills its cache, so both plays make the same requests
            yield cluster
        finally:
            cluster.attempt("down --wipe")


@contextmanager
def clusters_in(folder):
    """Yields a function that returns the cluster with so many masters, and starts it if need be."""
    started = {}
    with ExitStack() as stack:

        def with_masters(masters):
            if masters not in started:
                started[masters] = stack.enter_context(cluster_in(folder / f"masters-{masters}", masters))
            return started[masters]

        yield with_masters


@dataclass
class Result:
    """`typed` has all lines of the sequence, and `changed` the recipes whose last line has made a change."""

    seed: int
    typed: list = field(default_factory=list)
    changed: set = field(default_factory=set)
    only_saved: list = field(default_factory=list)
    left_out: list = field(default_factory=list)
    of_undo: list = field(default_factory=list)
    of_saving: list = field(default_factory=list)
    is_placed_alike: bool = False

    def __str__(self):
        lines = [f"seed {self.seed}", *(f"  $ {line}" for line in self.typed)]
        lines += [f"  left out: {text}" for text in self.left_out]
        lines += [f"  UNDO: {text}" for text in self.of_undo] + [f"  SAVE: {text}" for text in self.of_saving]
        return "\n".join(lines)


def play(seed, with_masters):
    """Each recipe is the last of some seed, where no undo follows it. So any `len(recipes)` seeds save them all."""
    rng, result = Random(seed), Result(seed)
    known = recipes.all_recipes(with_kubectl=bool(shutil.which("kubectl")))
    last = known[seed % len(known)]
    masters = 3 if recipes.needs_three_masters(last[0]) or rng.random() < 0.15 else 1
    possible = [each for each in known if masters == 3 or not recipes.needs_three_masters(each[0])]
    cluster = with_masters(masters)
    result.typed.append(_up(masters))
    chosen = [*rng.choices(possible, k=4), last]
    for check, found in ((partial(_check_undos, chosen, rng), result.of_undo), (check_saving, result.of_saving)):
        try:
            check(cluster, result)
        except AssertionError as error:  # a command has failed, and the other seeds are still to be counted
            found.append(str(error))
    return result


def _check_undos(chosen, rng, cluster, result):
    cluster.begin_anew()
    kept = _play_with_undos(cluster, chosen, rng, result)
    undone, log = states.of_cluster(cluster.layout), cluster.log()

    cluster.begin_anew()
    for line in kept:
        cluster.attempt(line)
    found = states.differences(
        {**states.exactly(undone), "time log": log},
        {**states.exactly(states.of_cluster(cluster.layout)), "time log": cluster.log()},
    )
    latest = list(found.items())[-_MOST_SHOWN:]  # one early difference makes most objects differ
    result.of_undo += [f"{name}: {pair[0]} after the undos, but {pair[1]}" for name, pair in latest]


def _play_with_undos(cluster, chosen, rng, result):
    """Returns the lines that no undo has taken back."""
    kept, changes = [], []
    undos_after = {rng.randrange(len(chosen) - 1), rng.randrange(len(chosen) - 1)}
    for number, (name, recipe) in enumerate(chosen):
        for line in recipe(recipes.Draw(rng, states.of_cluster(cluster.layout))):
            before = cluster.log()
            status, out, err = cluster.attempt(line)
            has_changed = not line.startswith("time ") and _has_changed(line, before, cluster.log(), out)
            result.typed.append(line + (f"  # status {status}: {err.partition(chr(10))[0]:.200}" if status else ""))
            if has_changed:
                changes.append(len(kept))
            elif status == 0 and not line.startswith(("time ", "heal")) and not _says_unchanged(out):
                result.of_undo.append(f"`time log` lacks {line}")
            kept.append(line)
            if rng.random() < 0.4:  # otherwise the next command begins in the same instant
                kept.append(f"time step {rng.choice(('20ms', '400ms'))}")
                result.typed.append(kept[-1])
                cluster.run(kept[-1])
        if has_changed:
            result.changed.add(name)
        undos = rng.choice((1, 1, 2)) if number in undos_after else 0
        if has_changed and line.startswith(_UNREPEATABLE):
            undos = max(undos, 1)
            result.only_saved.append(line)
        for _ in range(undos):
            if changes:
                result.typed.append("time back")
                cluster.run("time back")
                del kept[changes.pop() :]
    return kept


def _has_changed(line, before, after, out):
    """A `heal` only adds an end to the log, as the passing of time does."""
    if line.startswith("heal"):
        return out.startswith("healed") and "nothing to heal" not in out
    return len(after) > len(before)


def _says_unchanged(out):
    return bool(re.search("unchanged|no change|already|skipped|not labeled|No resources", out))


def check_saving(cluster, result):
    for line in result.only_saved:
        result.typed.append(line)
        cluster.attempt(line)
    cluster.run(f"time step {_SETTLING}")
    file = cluster.folder / "saved.yaml"
    file.unlink(missing_ok=True)
    status, out, err = cluster.attempt("time save saved.yaml")
    assert status == 0, f"time save: {out}{err}"
    comments = [line.removeprefix("# ") for line in file.read_text().splitlines() if line.startswith("#")]
    result.left_out = [line.removeprefix(_LEFT_OUT).removesuffix(".") for line in comments if _LEFT_OUT in line]
    result.of_saving += [f"the terminal does not name {text}" for text in result.left_out if text not in err]
    scenario = files.load(file)
    saved, failures = _run_until(scenario, cluster.time()["time"])
    present = states.of_cluster(cluster.layout)
    result.is_placed_alike = states.placement(present) == states.placement(saved)
    may_exit = _may_lose_their_lease(scenario, result.left_out)
    # A node's fault restarts the pods that happen to be there.
    in_effect = partial(states.in_effect, with_restarts=result.is_placed_alike, may_exit=may_exit)
    found = states.differences(in_effect(present), in_effect(saved))
    for name, (own, other) in found.items():
        if not any(_may_affect(text, name) for text in result.left_out):
            result.of_saving.append(f"{name}: {own}, but {other} in the run")
    result.of_saving += failures


def _may_lose_their_lease(scenario, left_out):
    """Returns the programs that may exit in only one of the two plays, although the file is right.

    The partition of `cap` is left out. A leader and its standbys race to create a deleted Lease again."""
    if any(text.startswith("cap,") for text in left_out):
        return ("scheduler", "controller-manager", "cloud-controller-manager")
    deleted = [step.args.get("name") for step in scenario.timeline if step.action == "delete"]
    return ("scheduler",) if "kube-scheduler" in deleted else ()


def _may_affect(left_out, part):
    """Returns whether a part of the state may differ because of what the file says that it leaves out."""
    kind, _, name = part.partition("/")
    named = set(re.findall(r"[a-z0-9]+(?:-[a-z0-9]+)*", left_out))
    workers = {word.partition("-")[2] for word in named if re.fullmatch(r"worker-\d+", word)}
    named |= {f"{host}-{number}" for host in ("kubelet", "proxy") for number in workers}
    if kind == "pods":
        return bool(workers) or any(word == name or word.startswith(f"{name}-") for word in named)
    return not named.isdisjoint(name.split())


def _run_until(scenario, moment):
    """Returns the state of the scenario's run at a moment of its timeline, and what has gone wrong until then."""

    async def watch():
        begun = asyncio.Event()
        runner = Runner(world, scenario, scenario.seed, on_progress=lambda at, line: note_phase(runner, begun))
        running = asyncio.create_task(runner.run())
        await asyncio.wait([running, asyncio.create_task(begun.wait())], return_when=asyncio.FIRST_COMPLETED)
        await asyncio.sleep(moment)
        found = await states.of_run(runner.context), _failures(runner.log)
        running.cancel()
        await asyncio.wait([running])
        return found

    def note_phase(runner, begun):
        if "timeline" in runner.log.phases:
            begun.set()

    with SimWorld(scenario.seed, tolerate_exits=True) as world:
        return world.run(watch())


def _failures(log):
    """Returns what would keep the run from holding, apart from a rule that happens to meet no message."""
    found = [log.problem] if log.problem else []
    found += [event.text for event in log.timeline_events if event.outcome in ("unknown", "violated")]
    for fault in log.faults:
        if fault.links and not fault.rules and not fault.may_miss and not any(link.hit for link in fault.links):
            found.append(f"{fault.name} has hit nothing")
    return found
