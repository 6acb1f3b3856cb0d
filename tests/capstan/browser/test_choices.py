"""Choices that are clicked on a stopped cluster: what they do, and that a link and a saved scenario repeat them."""

import json
import re
from pathlib import Path
from random import Random

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution.runner import simulate
from capstan.scenario import files
from cluster.journal.records import DELIVER, SEND
from cluster.journal.shown_states import ShownStates
from tests.capstan.browser.tab import opened

pytestmark = pytest.mark.slow

ALGORITHMS = Path(__file__).parents[2] / "algorithms"
PAPER = "up --only store --store-option paper=true"


@pytest.fixture
def tab(tmp_path):
    with opened(tmp_path / "tab") as each:
        each.ask("open")
        yield each


def simulation(tab):
    return tab._page.player.server.simulation


def states(tab):
    return dict(simulation(tab).steering.chooser.states.latest)


def prospect(tab, *words):
    status, printed = tab.typed(" ".join(["time choices -o json", *words]))
    assert status == 0, printed
    return json.loads(printed)


def names(tab):
    return [each["name"] for each in prospect(tab)["messages"]]


def choose(tab, *texts):
    for text in texts:
        tab.ask("choose", text=text)


def start(tab, line=PAPER):
    status, printed = tab.typed(line)
    assert status == 0, printed
    tab.ask("time", id="stop")


def with_leader(tab):
    """Returns the leader and the two followers of a quiet store whose messages are all held back."""
    start(tab)
    tab.ask("time", id="step", text="2s")
    while names(tab):
        tab.ask("time", id="step", text="message")
    choose(tab, "hold: messages")
    return sorted(states(tab), key=lambda name: states(tab)[name]["role"] != "leader")


def test_a_forced_timeout_begins_an_election_whose_messages_can_be_read_and_delivered_one_by_one(tab):
    leader, one, other = with_leader(tab)
    term = states(tab)[one]["term"]
    choose(tab, f"timeout: {one}")
    votes = {each["to"]: each for each in prospect(tab)["messages"]}
    assert states(tab)[one]["role"] == "candidate"
    assert (votes[other]["kind"], votes[other]["held"]) == ("raft.vote", True)
    assert votes[other]["brief"].startswith(f"term: {term + 1}, last_index: ")
    choose(tab, f"deliver: {votes[other]['name']}")
    assert (states(tab)[other]["voted_for"], states(tab)[leader]["term"]) == (one, term)
    choose(tab, f"deliver: messages to {one}")
    assert [states(tab)[name]["role"] for name in (leader, one)] == ["leader", "leader"]


@pytest.mark.fast
def test_a_message_can_be_dropped_and_repeated(tab):
    leader, one, other = with_leader(tab)
    choose(tab, f"write: x=1, through: {leader}")
    to_one, to_other = names(tab)
    choose(tab, f"loss: {to_one}", f"duplicate: {to_other}")
    assert names(tab) == [to_other, to_other]
    choose(tab, f"deliver: {to_other}", f"deliver: {to_other}")
    assert [name.split()[0] for name in names(tab)] == ["raft.append-reply"] * 2
    assert [states(tab)[name]["log"][-1]["entry"] for name in (one, other)] == ["members", "x=1"]


@pytest.mark.fast
def test_a_message_that_is_held_back_alone_lets_later_ones_pass(tab):
    start(tab)
    tab.ask("time", id="step", text="2s")
    while not names(tab):
        tab.ask("time", id="step", text="message")
    first = names(tab)[0]
    choose(tab, f"hold: {first}")
    tab.ask("time", id="step", text="1s")
    assert first in names(tab)
    assert [each["end"] for each in prospect(tab)["inForce"]] == [f"deliver: {first}"]
    choose(tab, f"deliver: {first}")
    assert (first in names(tab), prospect(tab)["inForce"]) == (False, [])


@pytest.mark.fast
def test_holding_all_messages_takes_those_that_are_under_way_too(tab):
    start(tab)
    tab.ask("time", id="step", text="2s")
    while not (travelling := names(tab)):
        tab.ask("time", id="step", text="message")
    choose(tab, "hold: messages")
    assert {each["name"] for each in prospect(tab)["messages"] if each["held"]} >= set(travelling)


@pytest.mark.fast
def test_a_cut_takes_the_messages_that_would_be_held_and_those_that_were(tab):
    leader, one, other = with_leader(tab)
    choose(tab, f"write: x=1, through: {leader}", f"isolate: {one}", f"timeout: {leader}", "deliver: messages")
    assert [states(tab)[name]["log"][-1]["entry"] for name in (one, other)] == ["members", "x=1"]
    assert not [name for name in names(tab) if one in name]


@pytest.mark.fast
def test_a_write_is_followed_through_its_messages_and_no_heartbeat(tab):
    leader, one, other = with_leader(tab)
    choose(tab, f"write: x=1, through: {leader}", f"timeout: {leader}", "heal: messages")
    tab.ask("time", id="step", text="1s")
    [request] = prospect(tab, "--follow 1")["requests"]
    hops = [(each["kind"], each["to"]) for each in request["messages"]]
    assert request["answer"] == "acknowledged"
    assert hops[:3] == [("store.put", leader), ("raft.append", one), ("raft.append", other)]
    assert ("store.put.reply", "user-client-1") in hops
    assert all("key: x, value: 1" in each["brief"] for each in request["messages"] if each["kind"] == "raft.append")


@pytest.mark.fast
def test_a_follower_refuses_and_a_cut_off_one_gives_its_stale_value(tab):
    leader, one, _ = with_leader(tab)
    choose(tab, "heal: messages", f"write: x=1, through: {leader}")
    tab.ask("time", id="step", text="200ms")
    choose(tab, f"write: x=9, through: {one}", f"isolate: {one}", f"write: x=2, through: {leader}")
    tab.ask("time", id="step", text="100ms")
    choose(tab, f"read: x, through: {one}, stale: true", f"read: x, through: {leader}")
    tab.ask("time", id="step", text="100ms")
    refusal = f"refused: {one} does not lead, and points to {leader}"
    answers = [each["answer"] for each in prospect(tab)["requests"]]
    assert answers == ["acknowledged", refusal, "acknowledged", "is 1", "is 2"]
    assert tab.typed("time choices")[1].count("is 1, which is stale") == 1


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("loss: raft.vote 99 from store-0 to store-1", "raft.vote 99 from store-0 to store-1 has not been sent"),
        ("deliver: messages", "no messages are under way"),
        ("start: store-0", "store-0 runs already"),
        ("kill: store-7", "there is no host 'store-7'"),
        ("heal: store-0", "there is nothing to heal"),
        ("hold: messages", "in force already"),
        ("kill: store-0, at: 1s", "is made now"),
        ("write: x, through: store-0", "a client cannot write 'x'"),
        ("read: x", "goes through one host"),
        ("delay: raft.vote 1 from store-0 to store-1", "write `hold`"),
        ("isolate: store-0, store-1, store-2", "no host would be on the other side"),
        ("<b>", "is no choice"),
    ],
)
def test_a_choice_that_is_not_possible_gets_a_sentence_and_changes_nothing(tab, text, error):
    with_leader(tab)
    before = tab.time()
    assert error in tab.attempt("choose", text=text)["error"]
    assert tab.time() == before


@pytest.mark.fast
def test_a_message_that_has_arrived_can_no_longer_be_chosen(tab):
    leader, *_ = with_leader(tab)
    choose(tab, f"timeout: {leader}")
    first = names(tab)[0]
    choose(tab, f"deliver: {first}")
    assert tab.attempt("choose", text=f"loss: {first}")["error"].startswith(f"{first} is no longer under way")


@pytest.mark.fast
def test_each_click_is_undone_by_itself(tab):
    leader, one, _ = with_leader(tab)
    seen = []
    for text in (f"kill: {leader}", f"timeout: {one}", "deliver: messages", f"start: {leader}"):
        seen.append((states(tab), names(tab)))
        choose(tab, text)
    while seen:
        tab.ask("time", id="back")
        assert (states(tab), names(tab)) == seen.pop()


def test_a_step_back_by_message_puts_that_message_under_way_again(tab):
    start(tab)
    tab.ask("time", id="step", text="2s")
    for _ in range(6):
        before = names(tab)
        tab.ask("time", id="step", text="message")
        if before:
            after = names(tab)
            tab.ask("time", id="back", text="message")
            assert names(tab)[0] == before[0] not in after
            choose(tab, f"loss: {before[0]}")
            tab.ask("time", id="back")
            tab.ask("time", id="step", text="message")
            assert names(tab) == after


def test_steps_by_decision_go_both_ways_and_one_with_nothing_to_come_leaves_the_time(tab):
    leader, *_ = with_leader(tab)
    choose(tab, "heal: messages", f"kill: {leader}")
    seen = []
    while "error" not in (answer := tab.attempt("time", id="step", text="decision")):
        seen.append((tab.time()["time"], states(tab)))
    assert answer["error"].endswith(f"so the time stays at {int(1000 * seen[-1][0]) / 1000:.3f} s")
    assert len(seen) > 4
    for time, shown in reversed(seen[-4:]):
        assert (tab.time()["time"], states(tab)) == (time, shown)
        tab.ask("time", id="back", text="decision")


def test_the_saved_scenario_of_a_store_that_was_kept_from_electing_holds(tab):
    start(tab, f"{PAPER} --store-option heartbeat=1s --store-option election=10s")
    tab.ask("time", id="back", text="0s")
    choose(tab, "hold: messages", "timeout: store-1")
    saved = files.parse(tab.ask("time", id="save")["download"]["text"], "saved.yaml", Path.cwd(), CHECKS)
    assert evaluate(simulate(saved, saved.seed), saved.checks).outcome == "holds"


def saved_run(tab):
    saved = files.parse(tab.ask("time", id="save")["download"]["text"], "saved.yaml", Path.cwd(), CHECKS)
    return simulate(saved, saved.seed)


def test_a_saved_store_keeps_the_order_of_faults_and_choices_in_one_instant(tab):
    leader, one, other = with_leader(tab)
    choose(tab, "heal: messages", f"write: x=0, through: {leader}")
    tab.ask("time", id="step", text="10ms")
    for name in (one, other):
        assert tab.typed(f"kill {name}")[0] == 0
    choose(tab, f"write: x=1, through: {leader}")
    tab.ask("time", id="step", text="6s")
    answers = [f"{each['request']} through {leader}: {each['answer']}" for each in prospect(tab)["requests"]]
    assert "acknowledged" in answers[0]
    assert "unknown" in answers[1]
    assert [each.text for each in saved_run(tab).moments if each.text.startswith("write ")] == answers


def test_a_saved_whole_cluster_has_the_choices_of_hosts_in_its_timeline_and_names_the_others(tab):
    start(tab, "up --workers 2")
    assert tab.typed("kill proxy-0")[0] == 0
    choose(tab, "isolate: kubelet-1", "kill: scheduler-0", "timeout: store-0")
    tab.ask("time", id="step", text="2s")
    choose(tab, "start: scheduler-0", "heal: kubelet-1")
    tab.ask("time", id="step", text="1s")
    text = tab.ask("time", id="save")["download"]["text"]
    assert text.startswith("# This file leaves out: the clocks of store-0 jump")
    struck = [fault for fault in saved_run(tab).strikes if fault.action != "moveLeader"]
    assert [fault.action for fault in struck] == ["kill", "partition", "kill"]
    assert [round(fault.until - fault.since) for fault in struck[1:]] == [2, 2]


@pytest.mark.parametrize(
    ("text", "words"), [("isolate: {}", "was cut off"), ("kill: {}", "was killed"), ("pause: {}", "was paused")]
)
def test_why_and_status_know_a_choice_as_a_fault(tab, text, words):
    start(tab, "up --only store")
    tab.ask("time", id="step", text="1s")
    follower = next(name for name, state in states(tab).items() if state["role"] == "follower")
    choose(tab, text.format(follower))
    tab.ask("time", id="step", text="2s")
    answer = tab.typed(f"why {follower}")[1]
    assert words in answer, answer
    assert f"choose {text.format(follower)}" in answer, answer
    assert "choices in force: 1" in tab.typed("status")[1]


def test_why_suggests_an_election_by_the_clusters_own_time(tab):
    leader, *_ = with_leader(tab)
    choose(tab, "heal: messages", f"kill: {leader}")
    tab.ask("time", id="step", text="2s")
    second = next(name for name, state in states(tab).items() if state["up"] and state["role"] == "leader")
    choose(tab, f"start: {leader}", f"kill: {second}")
    tab.ask("time", id="step", text="2s")
    suggested = tab.typed("why")[1]
    assert "1970" not in suggested, suggested
    words = re.search(r"leader:store --at \d\.\d+s", suggested)[0]
    assert "leads the store" in tab.typed(f"why {words}")[1]


def test_outcomes_are_compared_by_their_shown_states(tab):
    leader, one, _ = with_leader(tab)
    choose(tab, f"write: x=1, through: {leader}", f"deliver: messages to {one}")
    tab.ask("time", id="back")
    differences = json.loads(tab.typed("time compare -o json")[1])["differences"]
    assert list(differences) == [f"{one} log"]


def test_heal_all_ends_the_choices(tab):
    leader, one, _ = with_leader(tab)
    choose(tab, f"kill: {leader}", f"isolate: {one}")
    assert "3 choices are in force" in tab.typed("faults")[1]
    assert tab.typed("heal --all")[0] == 0
    found = prospect(tab)
    assert (found["inForce"], found["hosts"][leader]["state"]) == ([], "running")


def click(tab, rng):
    """Makes one of the clicks that the page offers now."""
    found = prospect(tab)
    name = rng.choice(list(found["hosts"]))
    host, messages = found["hosts"][name], [each["name"] for each in found["messages"]]
    texts = [f"write: x={rng.randrange(100)}, through: {name}", f"read: x, through: {name}"]
    texts += [f"timeout: {name}"] * 3 + [f"kill: {name}"] if host["state"] == "running" else [f"start: {name}"] * 4
    texts += [f"heal: {name}"] * 2 if host["isCutOff"] else [f"isolate: {name}"]
    texts += ["hold: messages", "heal: messages", "deliver: messages"]
    for action in ("deliver", "deliver", "deliver", "loss", "hold", "duplicate") if messages else ():
        texts.append(f"{action}: {rng.choice(messages)}")
    steps = [("step", "message")] * 2 + [("step", "150ms")] * 3 + [("back", ""), ("back", "message")]
    chosen = rng.choice([*texts, *steps])
    return tab.attempt("choose", text=chosen) if chosen in texts else tab.attempt("time", id=chosen[0], text=chosen[1])


def messages_in(records, hosts, until):
    sent = (record for record in records if record[4] in (SEND, DELIVER) and record[0] <= until)
    return [(record[0], record[2], *record[4:7]) for record in sent if record[2] in hosts and record[6] in hosts]


CLUSTERS = {
    "raft": f"{PAPER} --masters 5",
    "usual raft": "up --only store",
    "eventual": "up --only store --store eventual",
    "own raft": "up --only hosts --add server=raft.py:run,count=3",
    "own register": "up --only hosts --add server=quorum_register.py:run,count=3",
}


@pytest.mark.timeout(600)
@pytest.mark.parametrize("cluster", CLUSTERS)
def test_seeded_clicks_give_the_same_states_from_their_link_and_from_their_saved_scenario(tab, cluster):
    for name in ("raft", "quorum_register"):
        tab.ask("file", name=f"{name}.py", text=(ALGORITHMS / name / "hosts.py").read_text())
    outcomes = []
    for seed in range(20):
        rng = Random(f"{cluster}/{seed}")
        start(tab, f"{CLUSTERS[cluster]} --seed {seed}")
        for _ in range(20):
            click(tab, rng)
        tab.attempt("choose", text="write: last=1, through: " + next(iter(states(tab))))
        clicked, time = states(tab), tab.time()
        outcomes.append(sent := messages_in(simulation(tab).recent.records, list(clicked), time["time"]))
        saved = files.parse(tab.ask("time", id="save")["download"]["text"], "saved.yaml", Path.cwd(), CHECKS)
        run, shown = simulate(saved, saved.seed), ShownStates()
        for record in (record for record in run.records if record[0] <= time["time"]):
            shown.apply(record)
        assert shown.latest == clicked, saved.text
        assert messages_in(run.records, list(clicked), time["time"])[-len(sent) :] == sent, saved.text
        assert not [each.text for each in run.moments if "stopped fitting" in each.text], saved.text

        tab.ask("open", text=tab.ask("link")["link"], on=True)
        assert (states(tab), tab.time()["digest"], tab._page._warning) == (clicked, time["digest"], "")
    assert len({str(each) for each in outcomes}) > 15


def test_the_page_heals_all_with_one_click_that_is_undone_and_that_a_link_repeats(tab):
    leader, one, _ = with_leader(tab)
    choose(tab, f"kill: {leader}", f"isolate: {one}")
    tab.until(lambda: sum(key.startswith("fault/") and bool(value) for key, value in tab.state.items()) == 2)
    assert tab.state["headline"]["text"].startswith(f"{one} is cut off.")
    tab.ask("heal")
    assert prospect(tab)["inForce"] == []
    tab.ask("time", id="back")
    assert len(prospect(tab)["inForce"]) == 3
    tab.ask("heal", id="choice:c3")
    assert [each["end"] for each in prospect(tab)["inForce"]] == ["heal: messages", f"start: {leader}"]
    tab.ask("heal")
    tab.ask("time", id="step", text="1s")
    clicked, digest = states(tab), tab.time()["digest"]
    tab.ask("open", text=tab.ask("link")["link"])
    assert (states(tab), tab.time()["digest"], tab._page._warning) == (clicked, digest, "")
