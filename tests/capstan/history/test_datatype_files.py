"""Histories of the data types in files: Jepsen's forms, writing and reading again, and wrong types in any field."""

import json
from dataclasses import replace
from random import Random

import pytest

from bench._harness.model_systems import SYSTEMS, history_of
from bench.check import registers, transactions
from capstan.cli.experiments.check import check_command
from capstan.history.formats import dump, load
from capstan.history.jepsen import edn, edn_lines
from capstan.history.jepsen.histories import from_elements
from capstan.history.record import Operation
from cluster.base.errors import UsageError


@pytest.fixture
def check(tmp_path, capsys):
    def run(text, *arguments):
        (tmp_path / "h").write_text(text)
        status = check_command.main([str(tmp_path / "h"), *arguments], standalone_mode=False)
        return status, capsys.readouterr().out

    return run


def events(*operations):
    """Returns the EDN of operations in turn, each "PROCESS F VALUE > TYPE VALUE"."""
    lines = []
    for each in operations:
        call, answer = each.split(" > ")
        process, function, value = call.split(" ", 2)
        for type, rest in (("invoke", value), answer.split(" ", 1)):
            lines.append(f"{{:process {process}, :type :{type}, :f :{function}, :value {rest}}}")
    return "\n".join(lines)


def as_data(text):
    return [json.loads(json.dumps(event, default=list)) for event, _ in edn.read_all(text)]


def as_lines(rows):
    return "\n".join(map(json.dumps, rows))


def polls(process, *offsets, type="ok", more=""):
    return f"{process} poll [[:poll]] > {type} [[:poll {{7 [{' '.join(f'[{n} {n + 10}]' for n in offsets)}]}}]]{more}"


SENT = [f"0 send [[:send 7 {n + 10}]] > ok [[:send 7 [{n} {n + 10}]]]" for n in range(3)]
READ = [*SENT, polls(2, 0, 1, 2)]
PUT, REWIND = "0 enqueue 1 > ok 1", "1 assign [7], :seek-to-beginning? true > ok [7]"
MOVE = ["0 read nil > ok {0 5, 1 5}", "0 transfer {:from 0, :to 1, :amount 6} > info nil"]
JEPSEN = [
    ("set", ["0 add 1 > ok 1", "1 add 2 > info 2", "0 read nil > ok #{1 2}"], 0, "1 recovered"),
    ("set", ["0 add [:a 1] > ok [:a 1]", "0 read [:a nil] > ok [:a #{}]"], 1, "1 is lost"),
    ("counter", ["0 add 2 > ok 2", "0 read nil > ok 3"], 1, "1 too-high"),
    ("bank", [*MOVE, "1 read nil > ok {0 -1, 1 11}"], 1, "1 negative-value"),
    ("bank", [*MOVE, "1 read nil > ok {0 5, 1 11}"], 1, "1 wrong-total"),
    ("queue", [PUT, "0 drain nil > ok [1]"], 0, "1 ok"),
    ("queue", [PUT, "0 drain nil > ok []"], 1, "1 lost"),
    ("queue", [PUT, "0 dequeue nil > fail nil, :error :empty"], 1, "1 lost"),
    ("queue", [PUT, PUT, "1 drain nil > info nil", "0 drain nil > ok []"], 2, "2 in-doubt"),
    ("unique-ids", ['0 generate nil > ok "a"'] * 3, 1, "1 duplicated"),
    ("fenced-lock", ["0 acquire nil > ok 5", "0 release nil > ok nil", "1 acquire nil > ok 4"], 1, "1 nonmonotonic"),
    ("rw-register", ["0 txn [[:r 1 nil]] > ok [[:r 1 2]]", "1 txn [[:w 1 2]] > fail [[:w 1 2]]"], 1, "G1a"),
    ("serializable", ["0 txn [[:w 1 2]] > ok [[:w 1 2]]", "1 txn [[:r 1 nil]] > ok [[:r 1 nil]]"], 0, "rw-register"),
    ("kafka", [*READ, "2 crash nil > info nil"], 0, "3 acknowledged"),
    ("kafka", [*READ, polls(1, 0), "1 assign [7 8] > ok [7 8]", polls(1, 2)], 1, "1 poll-skip"),
    ("kafka", [*READ, "1 subscribe [7] > ok [7]", polls(1, 0), polls(1, 2)], 0, "subscribed consumers"),
    ("kafka", [*READ, polls(1, 0, 2)], 1, "1 int-poll-skip"),
    ("kafka", [*READ, polls(1, 0, 2, more=", :rebalance-log [{:keys [7]}]")], 0, ""),
    ("kafka", [*READ, polls(2, 1)], 1, "1 nonmonotonic-poll"),
    ("kafka", [*READ, polls(1, 0), polls(1, 1, type="fail"), polls(1, 1), REWIND, polls(1, 0)], 0, ""),
    ("kafka", [*SENT, polls(1, 1, 2)], 1, "1 lost-write"),
    ("kafka", [*SENT, polls(1, 0, 1)], 2, "1 in-doubt"),
    ("kafka", [*SENT, REWIND, polls(1, 0, 1), polls(1)], 1, "1 unseen"),
    ("kafka", ["0 txn [[:send 7 1] [:poll]] > ok [[:send 7 [0 1]] [:poll {7 [[0 1]]}]]"], 1, "precommitted-read"),
    (
        "kafka",
        [f"{n} txn [[:send {n} 1] [:poll]] > ok [[:send {n} [0 1]] [:poll {{{1 - n} [[0 1]]}}]]" for n in (0, 1)],
        1,
        "1 G1c",
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(("model", "operations", "status", "words"), JEPSEN)
def test_a_history_of_jepsen_has_one_verdict_in_every_format(check, model, operations, status, words):
    text = events(*operations)
    history = load(text.encode(), "h").history
    assert load(dump(history, "msgpack"), "h").history == history
    for form in (text, as_lines(as_data(text)), dump(history, "edn").decode(), dump(history, "jsonl").decode()):
        found, printed = check(form, "--model", model)
        assert (found, words in printed) == (status, True), printed
    assert model in ("fenced-lock", "serializable") or check(text)[0] == status


@pytest.mark.parametrize("name", SYSTEMS)
def test_a_written_history_is_read_as_it_was(name):
    history = history_of(name, 1, 100)
    assert all(list(load(dump(history, format), "h").history) == history for format in ("jsonl", "msgpack"))
    if name == "bank":  # Jepsen's reads are maps
        history = [
            replace(o, result=o.result and tuple(enumerate(o.result))) if o.kind == "read" else o for o in history
        ]
    assert list(load(dump(history, "edn"), "h").history) == history


@pytest.mark.parametrize("format", ["jsonl", "msgpack", "edn"])
def test_operations_of_an_own_generator_keep_their_json(format):
    history = (Operation("c", 0, "own", "", ("cas", '{"a": []}'), 0, 1, "ok", "{}"),)
    assert load(dump(history, format), "h").history == history
    assert history[0].sentence() == 'cas {"a": []} by c (0.000 to 1.000 s) that returned {}'


def test_a_file_with_all_workloads_gets_each_check(check):
    parts = {name: history_of(name, 1, 40) for name in SYSTEMS}
    parts |= {"linearizable": registers(1, 20, 2, 1), "list-append": transactions(1, 20, 2)}
    history = [
        replace(o, key=name if o.key == "k" else o.key, process=o.process + 1000 * n, revision=0)
        for n, (name, part) in enumerate(parts.items())
        for o in part
    ]
    status, printed = check(dump(history, "edn").decode())
    assert status == 0, printed
    assert all(f" {name}: " in printed for name in parts.keys() - {"fencing-tokens"}), printed


@pytest.mark.parametrize(
    ("name", "kind", "field", "wrong"),
    [
        *(("set", "add", field, 5) for field in ("client", "mode", "site", "error", "workload", "kind", "outcome")),
        *(("set", "add", field, True) for field in ("process", "key", "start", "end", "revision", "turns", "failure")),
        ("set", "add", "client", None),
        ("set", "read", "result", 5),
        ("set", "read", "result", {"a": 1}),
        ("counter", "add", "value", "1"),
        ("counter", "read", "result", [1]),
        ("bank", "read", "result", [1, "2"]),
        ("bank", "transfer", "value", [0, 1]),
        ("queue", "enqueue", "value", None),
        ("fencing-tokens", "acquire", "result", "7"),
        ("fencing-tokens", "acquire", "value", ["a", "long"]),
        ("unique-ids", "generate", "result", None),
        ("rw-register", "rw-txn", "result", [["w", "other", 1]]),
        ("log", "send", "result", "0"),
        ("log", "poll", "result", [["x", [1]]]),
    ],
)
def test_a_wrong_type_is_named_with_its_line(check, name, kind, field, wrong):
    rows = list(map(json.loads, dump(history_of(name, 1, 20), "jsonl").splitlines()))
    line = max(n for n, row in enumerate(rows, 1) if (row.get("kind"), row.get("outcome")) == (kind, "ok"))
    rows[line - 1][field] = wrong
    with pytest.raises(UsageError, match=rf"/h:{line}\b"):
        check(as_lines(rows))


def test_a_wrong_type_in_an_event_is_named_with_its_line(check):
    for line, operation in ((1, "0 add :x > ok 1"), (2, "0 read nil > ok #{1}")):
        with pytest.raises(UsageError, match=rf"/h:{line}\b.*whole number"):
            check(events(operation), "--model", "counter")


WRONG = (None, True, 7, 1.5, "x", [], [None], [1, "x"], [[1, 2]], [["r"]], {}, {"a": [1]})
MUTATIONS = 40
FILES = {
    **{name: history_of(name, 2, 8) for name in SYSTEMS},
    "linearizable": registers(1, 8, 2, 2),
    "list-append": transactions(1, 8, 2),
    "kafka": load(events(*READ, REWIND, polls(1, 0, more=", :rebalance-log [{:keys [7]}]")).encode(), "h").history,
}


def slots(value):
    for name in value if type(value) is dict else range(len(value)) if type(value) is list else ():
        yield value, name
        yield from slots(value[name])


@pytest.mark.slow
@pytest.mark.parametrize("format", ["jsonl", "edn"])
@pytest.mark.parametrize("name", FILES)
def test_another_type_anywhere_is_refused_with_a_line_or_judged(check, name, format):
    """Elements, messages and owners may have any type, so some of the changed files are histories too."""
    text, refused = dump(FILES[name], format).decode(), []
    text = text if format == "jsonl" else as_lines(as_data(text))
    for seed in range(MUTATIONS):
        rng, rows = Random(f"{name} {seed}"), list(map(json.loads, text.splitlines()))
        line = rng.randint(2, len(rows))
        holder, field = rng.choice(list(slots(rows[line - 1])))
        holder[field] = rng.choice([each for each in WRONG if type(each) is not type(holder[field])])
        try:
            check(as_lines(rows))
        except UsageError as error:
            refused.append((field, line, int(error.place.rpartition(":")[2])))
    assert len(refused) >= MUTATIONS // 4
    # A call and its answer, or two times, may contradict each other only in another line.
    assert format == "edn" or {field for field, line, named in refused if named != line} <= {"start", "end", "process"}


@pytest.mark.parametrize(
    ("model", "operations", "status"),
    [
        ("set", ["0 add 1 > ok 1", "1 read nil > ok #{1}", "0 add 2 > ok 2", "1 read nil > fail nil"], 2),
        ("set", ["0 add 1 > ok 1", "1 read nil > ok #{1}", "1 read nil > fail nil"], 0),
        ("bank", ["0 read nil > ok {0 10 1 10}"], 2),
        ("counter", ["0 add 3 > ok 3", "1 add 5 > info 5", "2 read nil > ok 5"], 1),
        ("counter", ["0 add 3 > ok 3", "1 add 5 > info 5", "2 read nil > ok 8"], 0),
    ],
)
def test_the_end_of_a_file_holds_only_if_its_last_read_shows_that(check, model, operations, status):
    assert check(events(*operations), "--model", model)[0] == status


def sends(process, *places, polled=""):
    """Returns a transaction that sends to each (key, offset), and may poll."""
    asked = " ".join(f"[:send {key} {offset + 10}]" for key, offset in places)
    got = " ".join(f"[:send {key} [{offset} {offset + 10}]]" for key, offset in places)
    return f"{process} txn [{asked} [:poll]] > ok [{got} [:poll {{{polled}}}]]"


BOTH_READ = "5 poll [[:poll]] > ok [[:poll {7 [[0 10] [1 11]], 8 [[0 10] [1 11]]}]]"
AGAIN, OTHER = "1 subscribe [7 8] > ok [7 8]", "1 subscribe [8] > ok [8]"


@pytest.mark.parametrize(
    ("option", "operations", "anomaly"),
    [
        ("interleaving", [sends(0, (7, 0), (7, 5)), sends(1, (7, 3)), polls(2, 0, 3, 5)], "int-send-skip"),
        ("interleaving", [sends(0, (7, 0), (7, 3)), sends(1, (7, 5)), polls(2, 0, 3, 5)], ""),
        ("interleaving", [sends(0, (7, 1), (8, 0)), sends(1, (7, 0), (8, 1)), BOTH_READ], "G0"),
        ("interleaving", [sends(0, (7, 1), (8, 1)), sends(1, (7, 0), (8, 0)), BOTH_READ], ""),
        ("interleaving", [sends(0, (7, 1)), sends(1, (7, 0), polled="7 [[1 11]]"), polls(2, 0, 1)], "G1c"),
        ("rebalances", [*READ, polls(1, 0), AGAIN, polls(1, 2)], "poll-skip"),
        ("rebalances", [*READ, AGAIN, polls(1, 0, 1), polls(1, 1)], "nonmonotonic-poll"),
        ("rebalances", [*READ, polls(1, 0), OTHER, AGAIN, polls(1, 2)], ""),
        ("rebalances", [*READ, AGAIN, polls(1, 0), polls(1, 2, more=", :rebalance-log [{:keys [7]}]")], ""),
    ],
)
def test_what_kafka_allows_is_a_violation_only_with_an_option(check, option, operations, anomaly):
    assert check(events(*operations))[0] == 0
    status, printed = check(events(*operations), "--check", f"log:{option}=false")
    assert (status, f"1 {anomaly}" in printed) == (1, True) if anomaly else status == 0, printed


def test_a_call_and_its_answer_may_be_read_in_different_ways():
    """After the first block the calls go through JSON, and the answers with an error do not."""
    text = events("0 send [[:send 7 [1 2]]] > info [[:send 7 [1 2]]], :error :timeout") + "\n"
    first, second = from_elements(lambda: edn_lines.elements([text, text], "h"), "h")
    assert (first.value, first.result) == (second.value, second.result) == ((("send", 7, None, (1, 2)),), None)
