"""The explainer on records that are written by hand, and the forms of its answers."""

import pytest

from capstan.history.effects import Effect
from capstan.history.run import InjectedFault
from capstan.why.answer import Answer, Message, Step
from capstan.why.evidence import Evidence, Fault
from capstan.why.explainer import Explainer
from capstan.why.formats import as_mermaid, as_text
from capstan.why.loading import faults_of
from capstan.why.words import fault_clause
from cluster.base.errors import UsageError
from cluster.faults.hindrances import Hindrance
from cluster.journal.decisions.values import Change, Counted, Decision, Saw, Silence, record

MANAGER = "controller-manager-0"
MACHINES = {MANAGER: "master-0", "apiserver-0": "master-0", "kubelet-1": "worker-1"}
SET, NODE = "ReplicaSet/default/web", "Node/worker-1"


class Story:
    """Each write takes a second, and its revision is its time."""

    def __init__(self):
        self.notes, self.faults, self.now = [], [], 10

    def note(self, event, data, host=MANAGER, at=None):
        self.notes.append((self.now if at is None else at, 0, host, 1, event, data))

    def write(self, subject, uid="", owner="", by="user", **aspects):
        self.now += 1
        writer = MANAGER if by == "component" else "someone"
        change = Change(subject, uid or subject, self.now, writer, "update", aspects, owner, by=by)
        self.note("change", change._asdict(), "apiserver-0")

    def decide(self, subject, rule, trigger, **facts):
        record(self, Decision(subject, rule, facts, (trigger,), revision=self.now))

    def create(self, name, owner=SET, uid=""):
        subject = f"Pod/default/{name}"
        self.write(subject, uid, owner, "component", created=True)
        self.decide(subject, "replica-created", Counted(owner, self.now), pods=0, wanted=1, kind="Set", owner="web")

    def lose(self, name, owner=SET, uid=""):
        subject = f"Pod/default/{name}"
        self.write(subject, uid, owner, removed=True)
        self.fault(f"loss of {uid or name}", "deleted", name, self.now, self.now, subject)

    def fault(self, id, effect, target, since, until, *subjects):
        self.faults.append(Fault(id, id, id, since, until, (Effect(effect, (target,), since, until),), (id,), subjects))

    def explain(self, subject, at=None):
        notes = sorted(self.notes, key=lambda note: note[0])
        return Explainer(Evidence(notes, self.faults, MACHINES, self.now)).explain(subject, at)


def two_pods():
    story = Story()
    story.write(SET, created=True, spec=2)
    story.create("a")
    story.create("b")
    return story


def test_each_new_pod_has_its_own_cause():
    story = two_pods()
    story.lose("a")
    story.write(SET, spec=3)
    story.lose("b")
    for name in "cde":
        story.create(name)
    assert [story.explain(name).faults for name in "cde"] == [("loss of a",), (), ("loss of b",)]
    assert story.explain("d").headline == "d was created because you scaled ReplicaSet web from 2 to 3."


def test_a_loss_that_a_scaling_down_has_absorbed_causes_no_later_pod():
    story = two_pods()
    story.lose("a")
    story.write(SET, spec=1)
    story.write(SET, spec=2)
    story.create("c")
    assert story.explain("c").origin == "request"


def test_namesakes_have_their_own_causes():
    story, owner = Story(), "StatefulSet/default/db"
    story.write(owner, created=True, spec=1)
    times = []
    for uid in ("first", "second", "third"):
        story.create("db-0", owner, uid)
        times.append(story.now)
        story.lose("db-0", owner, uid)
    assert [story.explain("db-0", at).faults for at in times] == [(), ("loss of first",), ("loss of second",)]


def test_an_eviction_goes_back_to_its_own_taint_and_not_to_a_later_one():
    story = two_pods()
    story.write(NODE, by="foreign", taints=["broken"])
    story.write(NODE, taints=["broken", "other"])
    story.write("Pod/default/a", owner=SET, by="component", deleting=[])
    story.decide("Pod/default/a", "taint-evicted", Saw(NODE, story.now, ("taints",)), taint="broken", seconds=0)
    assert story.explain("a").origin == "foreign"


@pytest.mark.parametrize(
    ("faults", "named"),
    [
        ({"stopped": (9.2, 20), "slowed": (0, 20), "cut": (9.0, 9.1)}, ("stopped",)),
        ({"stopped": (9.2, 10), "cut": (10, 20)}, ("stopped", "cut")),
        ({"stopped": (9.5, 9.9), "lossy": (9.1, 20)}, ("lossy",)),
        ({"slowed": (9, 20), "cut": (1, 5)}, ()),
    ],
)
def test_a_silence_names_the_faults_that_were_needed_and_no_others(faults, named):
    story = Story()
    for effect, (since, until) in faults.items():
        story.fault(effect, effect, "kubelet-1", since, until)
        if effect == "stopped":
            story.note("pause", {}, "kubelet-1", since)
            story.note("resume", {}, "kubelet-1", until)
        else:
            how, seconds = ("delayed", 0.005) if effect == "slowed" else ("dropped", 0.0)
            hit = Hindrance(effect, how, "kubelet-1", "apiserver-0", "lease.renew", seconds, covers=until - since)
            story.note("hindered", hit._asdict(), "kubelet-1", since)
    story.write(NODE, by="component", ready=False)
    story.decide(NODE, "node-marked-unknown", Silence("kubelet-1", "lease.*", 2, True), seconds=2)
    answer = story.explain("worker-1")
    assert (answer.faults, answer.origin) == (named, "fault" if named else "end of record")


@pytest.fixture
def names():
    story = Story()
    for subject in (SET, NODE, "Lease/n/worker-1", "Service/default/web", "Pod/shop/db-0", "Widget/default/w"):
        story.write(subject, created=True)
    return story


@pytest.mark.parametrize(
    ("subject", "spellings"),
    [
        (SET, ["rs/web", "replicasets.apps/default/web", SET]),
        (NODE, ["worker-1", "no/shop/worker-1", "machine/worker-1"]),
        ("Pod/shop/db-0", ["db-0", "pods/db-0", "po/shop/db-0"]),
        ("Widget/default/w", ["widgets.example.com/w"]),
    ],
)
def test_subjects_are_spelt_as_for_kubectl(names, subject, spellings):
    assert {names.explain(spelling).subject for spelling in spellings} == {subject}


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("pod/db-1", "pod/shop/db-0"),
        ("pod/other/db-0", "pod/shop/db-0"),
        ("web", "replicaset/web, service/web"),
        ("leader:controler-manager", "leader:controller-manager"),
        ("rs/1.leader-controller-manager", "the nearest name is replicaset/web"),
        ("op/-1", "workload"),
        ("", "such as pod/web-0"),
    ],
)
def test_an_unknown_subject_gets_the_nearest_names(names, text, remedy):
    with pytest.raises(UsageError) as raised:
        names.explain(text)
    assert remedy in raised.value.remedy


def test_a_record_without_decisions_says_that_it_has_no_reasons():
    assert Story().explain("pod/any").origin == "no reasons"


def test_a_long_answer_keeps_its_faults_and_says_what_is_left_out():
    steps = [Step(number, "you" if number == 25 else "host", f"step {number}", "rule") for number in range(50)]
    lines = as_text(Answer("x", "Headline.", tuple(steps), "fault")).splitlines()
    assert len(lines) == 20
    assert {"0", "25", "49"} <= {line.split()[-1] for line in lines}
    assert "32 steps" in lines[-1]


def test_users_text_stays_text():
    text = 'a\nend; \x1b[2J <b> %%{init: {}}%% $$x$$ "`\u202e'
    step = Step(0, text, text, "rule", messages=(Message("end", text, text),))
    answer = Answer("x", text, (step,), "request")
    assert [line.isprintable() for line in as_text(answer).split("\n")] == [True, True]
    diagram = as_mermaid(answer)
    assert len(diagram.splitlines()) == 6
    assert set(diagram.replace("<br/>", "")).isdisjoint('\x1b<%{$"`\u202e')
    assert "end;" not in diagram


def test_a_lost_node_shows_why_nothing_is_evicted_from_it():
    story = Story()
    story.write(NODE, ready=False)
    record(story, Decision(NODE, "all-zones-down", {}, (Saw(NODE, story.now, ("ready",)),), waits=True))
    story.now += 1
    assert story.explain("worker-1").steps[-1].rule == "all-zones-down"


@pytest.mark.parametrize(
    ("masters", "one", "other", "clause"),
    [
        (1, "w0 w1 w2", "m0", "w0, w1 and w2 were cut off from m0"),
        (1, "m0 w2", "w0 w1", "w0 and w1 were cut off from m0 and w2"),
        (3, "w0", "m0 m1 m2", "w0 was cut off from the masters"),
        (3, "m0", "w0 w1 w2", "m0 was cut off from w0, w1 and w2"),
        (3, "m2 m1", "m0 w0 w1 w2 w3", "m1 and m2 were cut off"),
    ],
)
def test_a_partition_names_both_sides_unless_one_is_all_the_rest(masters, one, other, clause):
    machines = {f"apiserver-{n}": f"m{n}" for n in range(masters)} | {f"kubelet-{n}": f"w{n}" for n in range(4)}
    cut = Effect("cut", tuple(one.split()), 0, 1, receivers=tuple(other.split()))
    assert fault_clause(Fault("s1", "partition", "", 0, 1, (cut,)), machines) == clause


def test_an_idle_pod_is_not_said_to_be_killed():
    (fault,) = faults_of([InjectedFault("s1", "idle", "", "", 0, 1, ("pod/default/a",))])
    assert fault_clause(fault, MACHINES) == "a was made idle"


@pytest.mark.parametrize(
    ("engine", "foreign", "role"),
    [("etcd", {"store-0": "etcd"}, "leader"), ("etcd", {"store-0": "etcd"}, "follower"), ("raft", {}, "leader")],
    ids=["etcd", "etcd without a leader", "a student's Raft"],
)
@pytest.mark.parametrize("has_api", [True, False])
def test_a_store_that_notes_only_its_roles_is_foreign(engine, foreign, role, has_api):
    story = two_pods() if has_api else Story()
    story.note("role", {"term": 1, "role": role} | ({} if foreign else {"explained": False}), "store-0")
    machines = {"store-0": "master-0"} | (MACHINES if has_api else {})
    evidence = Evidence(story.notes, (), machines, story.now + 1, foreign, engine=engine)
    assert Explainer(evidence).explain("leader:store").origin == "foreign"


def test_a_diagram_shows_no_pattern_of_kinds():
    step = Step(0, "a", "heard", "rule", messages=(Message("b", "a", "raft.*"), Message("b", "a", "raft.vote")))
    arrows = [line.strip() for line in as_mermaid(Answer("x", "X.", (step,), "fault")).splitlines() if "->>" in line]
    assert arrows == ["h1->>h0: a raft message", "h1->>h0: raft.vote"]


@pytest.mark.parametrize(("hosts", "longest"), [(2, 26), (3, 52), (9, 100)])
def test_the_headline_of_a_diagram_is_broken_to_fit_between_its_participants(hosts, longest):
    headline = "web-5d78b9c4f7-x2x9z was evicted, because its node had too little memory left. " * 3
    steps = tuple(Step(0, f"host-{number}", "acted", "rule") for number in range(hosts))
    note = as_mermaid(Answer("x", headline, steps, "fault")).splitlines()[1 + hosts]
    lines = note.partition(": ")[2].split("<br/>")
    assert " ".join(lines) == headline.strip()
    assert longest - 20 < max(map(len, lines)) <= longest


def test_a_diagram_does_not_say_that_a_missed_message_was_sent():
    step = Step(0, "a", "waited", "rule", messages=(Message("b", "a", "raft.append*", missed=True),))
    assert "h1--xh0: no raft.append message arrived" in as_mermaid(Answer("x", "X.", (step,), "fault"))
