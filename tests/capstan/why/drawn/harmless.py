"""Carries out inputs that cannot change the state of any subject, whatever else happens before or after them.

A small delay or shift of a clock is not among them, since it can decide a race such as an election."""

from dataclasses import dataclass

from tests.capstan.why.drawn.application import WORKLOADS, Application
from tests.capstan.why.drawn.inputs import as_text, patch
from tests.capstan.why.planted.application import node

UNUSED = "unused"
"""The name of the objects that harmless inputs create. They are no subjects, since they exist only through those."""


@dataclass(frozen=True)
class Harmless:
    """A harmless input, which began at `time`. It has the IDs of its `faults`, or else the `subject` that it wrote."""

    time: float
    text: str
    faults: tuple[str, ...] = ()
    subject: str = ""


def fault_on_an_unused_link(app: Application) -> Harmless:
    """No host of a worker ever sends to a host of another worker."""
    time, kind = app.cluster.time(), app.random.choice(["kubelet", "proxy"])
    # A worker that has left would make the cluster refuse the fault.
    first, second = app.random.sample(sorted(app.cluster.find(f"kind:{kind}")), 2)
    action, fields = app.random.choice(
        [
            ("partition", {"between": [[first], [second]]}),
            ("loss", {"from": first, "to": second}),
            ("delay", {"from": first, "to": second, "by": "3s"}),
        ]
    )
    fault = app.cluster.fault(action, **fields)
    return Harmless(time, f"{action} {as_text(fields)}", faults=tuple(fault.ids))


def label_that_nothing_selects(app: Application) -> Harmless:
    """An annotation would not do, since it gives a Deployment a new generation."""
    time = app.cluster.time()
    ref = app.random.choice([node(app.random.choice(app.workers)), *app.of_kinds(*WORKLOADS, "Service", "ConfigMap")])
    labelling = patch(app, ref, {"metadata": {"labels": {"example.com/team": f"t{app.random.randrange(1000)}"}}})
    labelling.carry_out()
    return Harmless(time, labelling.text, subject=str(ref))


def object_that_nothing_uses(app: Application) -> Harmless:
    time, ref = app.cluster.time(), app.ref("ConfigMap", UNUSED)
    app.cluster.apply(app.manifest(ref, data={"NOTE": f"n{app.random.randrange(1000)}"}), app.namespace)
    return Harmless(time, f"apply {ref}", subject=str(ref))


HARMLESS = (fault_on_an_unused_link, label_that_nothing_selects, label_that_nothing_selects, object_that_nothing_uses)
