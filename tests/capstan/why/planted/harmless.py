"""Changes and faults that take nothing from the object in question, so that no answer may blame them."""

from tests.capstan.why.planted.application import Application, Ref, node


def annotate_the_subject(app: Application, about: Ref) -> None:
    app.patch(about, metadata={"annotations": {"example.com/owner": "team-blue"}})


def label_a_node(app: Application, about: Ref) -> None:
    app.patch(node(app.random.choice(app.workers)), metadata={"labels": {"example.com/rack": "r7"}})


def taint_a_node_softly(app: Application, about: Ref) -> None:
    name = app.random.choice(app.workers)
    taint = {"key": "example.com/old", "effect": "PreferNoSchedule"}
    app.patch(node(name), spec={"taints": [*app.get(node(name))["spec"].get("taints", []), taint]})


def add_a_setting(app: Application, about: Ref) -> None:
    app.patch(app.settings, data={"COLOUR": "green"})


def scale_the_bystander(app: Application, about: Ref) -> None:
    app.patch(app.bystander, spec={"replicas": 2})


def break_the_bystander(app: Application, about: Ref) -> None:
    app.patch(app.bystander, spec={"template": {"spec": {"nodeSelector": {"example.com/pool": "none"}}}})


def delay_a_worker(app: Application, about: Ref) -> None:
    app.cluster.delay("5ms", to=app.random.choice(app.workers))


def duplicate_messages(app: Application, about: Ref) -> None:
    app.cluster.fault("duplicate", "10%", to=app.random.choice(app.workers))


def shift_a_clock(app: Application, about: Ref) -> None:
    app.cluster.fault("clockJump", app.random.choice(app.workers), by="200ms")


CHANGES = (
    annotate_the_subject,
    label_a_node,
    taint_a_node_softly,
    add_a_setting,
    scale_the_bystander,
    break_the_bystander,
    delay_a_worker,
    duplicate_messages,
    shift_a_clock,
)
