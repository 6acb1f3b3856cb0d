"""The proof that a fault took effect: confirmed, not confirmed, or nothing to hit."""

from capstan.history.fault_record import LinkCount
from capstan.history.run import InjectedFault
from capstan.nemesis.actions.action import ActionResult
from capstan.nemesis.evidence import confirm_faults
from cluster.journal.records import Record
from tests.capstan.execution.scenarios import make_scenario, simulated, step, strikes


def injected(**fields: object) -> InjectedFault:
    given = {"targets": ("b",), "since": 1.0, "until": 2.0, **fields}
    return InjectedFault("s1", "kill", "kill b", "x:1", **given)  # type: ignore[arg-type]


def confirmed(
    result: ActionResult, records: tuple[Record, ...] = (), **evidence: list[tuple[str, str, int, int]]
) -> InjectedFault:
    return confirm_faults([injected()], {0: result}, evidence, records)[0]


def test_counts_of_several_rules_are_added_up_for_each_link() -> None:
    result = ActionResult("", rules=("f1", "f2"))
    found = confirmed(result, f1=[("a", "b", 2, 1), ("b", "a", 0, 3)], f2=[("a", "b", 1, 0)], f3=[("a", "b", 9, 9)])
    assert found.links == (LinkCount("a", "b", 3, 1), LinkCount("b", "a", 0, 3))
    assert found.proof == "confirmed"
    assert confirmed(result, f1=[("a", "b", 0, 4)]).proof == "not confirmed"
    assert confirmed(result).proof == "nothing to hit"


def test_a_kill_is_confirmed_by_a_crash_in_the_journal_while_it_lasts() -> None:
    result = ActionResult("", evidence="ends")
    crash: Record = (1.2, 7, "b", 1, "crash", {})
    lost = (1.5, 0, "b", 1, "drop", "raft.append", "a", 3, "host is down")
    given_up = (1.6, 9, "c", 1, "drop", "raft.append", "b", 4, "host is down")
    found = confirmed(result, (crash, lost, given_up))
    assert found.proof == "confirmed"
    assert found.links == (LinkCount("b", "ended", 1, 0), LinkCount("a", "b", 1, 0), LinkCount("c", "b", 1, 0))
    assert confirmed(result, ((0.5, 7, "b", 1, "crash", {}),)).proof == "nothing to hit"
    assert confirmed(result, ((1.2, 7, "c", 1, "crash", {}),)).proof == "nothing to hit"


def test_deliveries_to_a_paused_host_are_counted() -> None:
    result = ActionResult("", evidence="stops")
    pause: Record = (1.1, 7, "b", 1, "pause", {})
    before, during = [(t, 9, "b", 1, "deliver", "x", "a", 1, 5) for t in (1.05, 1.5)]
    assert confirmed(result, (pause, before)).links == (LinkCount("b", "paused", 1, 0),)
    assert confirmed(result, (pause, during)).links == (LinkCount("b", "paused", 1, 1),)


def test_a_restart_that_did_not_boot_is_not_confirmed() -> None:
    result = ActionResult("", evidence="boots")
    assert confirmed(result, ((1.5, 7, "b", 2, "boot", {}),)).proof == "confirmed"
    assert confirmed(result).proof == "not confirmed"


def test_in_a_run_faults_without_effect_are_not_confirmed() -> None:
    run = simulated(
        make_scenario(
            step("kill", {"targets": "store-1"}, after=0.5),
            step("kill", {"targets": "store-1"}, after=0.5),
            step("loss", {"probability": 1.0, "kinds": ("no.such.message",)}, lasting=1.0),
            step("loss", {"probability": 0.0}, lasting=1.0),
        )
    )
    assert [s.proof for s in strikes(run, "kill")] == ["confirmed", "nothing to hit"]
    assert [s.proof for s in strikes(run, "loss")] == ["nothing to hit", "not confirmed"]


def test_connections_are_counted_apart_from_messages() -> None:
    found = confirmed(ActionResult("", rules=("f1",)), f1=[("a", "b", 2, 1), ("outside", "tcp:pod/x/y", 1, 3)])
    assert found.effect == "2 messages and 1 connection hit, 4 let through"


def test_datagrams_are_no_connections() -> None:
    datagrams, connections = ("pod/x/a", "udp:pod/x/b", 7, 0), ("pod/x/a", "tcp:pod/x/b", 1, 2)
    result = ActionResult("", rules=("f1",))
    assert confirmed(result, f1=[datagrams]).effect == "7 datagrams hit, 0 let through"
    assert confirmed(result, f1=[datagrams, connections]).effect == "1 connection and 7 datagrams hit, 2 let through"
