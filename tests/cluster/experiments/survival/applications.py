"""Applications for the tests of `survive`, and a bench that simulates their trials in this process."""

from pathlib import Path

from cluster._entrances.admin.survive.sources import Sources
from cluster._experiments.checkers.registry import CHECKS, evaluate
from cluster._experiments.execution.runner import simulate
from cluster._experiments.scenario import files, reader
from cluster._experiments.survival.application import Application, Manifest
from cluster._experiments.survival.observation import observe
from cluster._experiments.survival.setup import Options
from cluster._experiments.survival.study import study
from cluster._experiments.survival.trials import to_yaml

SHIPPED = Path(__file__).resolve().parents[4] / "scenarios/survive"
OF_PROGRAMS = ("liveness-asks-dependency", "call-without-timeout", "address-resolved-once")
"""Only real containers show these flaws."""
FLAWS = sorted(each.name for each in SHIPPED.iterdir())


def shipped(*names):
    return Application(Sources([str(SHIPPED / name) for name in names]).read())


def application(*objects):
    named = ({**obj, "metadata": {"namespace": "default", **obj["metadata"]}} for obj in objects)
    return Application(Manifest(obj, lambda field: f"app.yaml:{field}") for obj in named)


def deployment(name="web", replicas=2, *, kind="Deployment", labels=None, container=None, pod=None, **spec):
    labels = labels or {"app": name}
    containers = [{"name": name, "image": "nginx", **(container or {})}]
    template = {"metadata": {"labels": labels}, "spec": {"containers": containers, **(pod or {})}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template, **spec}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def service(name="web", *ports, app=None, **spec):
    spec = {"selector": {"app": app or name}, "ports": list(ports) or [{"port": 80}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


class SimulatedBench:
    def __init__(self, folder):
        self.folder = folder
        self.steps = []

    def keep(self, name, text):
        (self.folder / name).write_text(text)

    def perform(self, trials):
        for trial in trials:
            scenario = reader.read(to_yaml(trial.document), trial.name, self.folder, CHECKS)
            yield trial, observe(simulate(scenario, scenario.seed))

    def report(self, step):
        self.steps.append(step)


def survive(app, folder, *faults, **options):
    return study(app, Options(faults=faults, **options), SimulatedBench(folder))


def verdict_of(file):
    scenario = files.load(file, CHECKS)
    return evaluate(simulate(scenario, scenario.seed), scenario.checks)


def flaws_by_namespace(survival):
    found = {}
    for each in survival.flaws:
        found.setdefault(each.workload.partition(".")[2], set()).add(each.cause)
    return found
