"""The longest time for which clients have got no answer."""

from capstan.checkers.clients.requests import longest_silence, requests_of
from capstan.history.record import NEVER, Failure, Operation
from capstan.history.run import Meta, Run
from tests.capstan.checkers import runs


def test_an_outage_at_the_end_lasts_until_the_client_has_stopped_waiting():
    answered = Operation("c", 0, "read", "k", None, 1.0, 1.1, "ok")
    unanswered = Operation("c", 0, "read", "k", None, 2.0, NEVER, "unknown", failure=Failure(5.0, "timeout"))
    run = Run(Meta("s", "", "proc", 0, "raft", 6.0, "", ""), "")
    assert longest_silence(run, requests_of([answered, unanswered])).seconds == 3.0


def test_an_answer_that_takes_no_time_is_no_silence():
    instant = [runs.write(1, at, at) for at in range(5)]
    assert runs.run_check("availability", runs.run(operations=instant), within="1ms").figures["silence"] == 0
