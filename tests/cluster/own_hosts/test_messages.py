"""Messages are a table, a measure and an input of own checks, and their bodies can be read after a simulated run."""

import csv
import io
import json
import stat
from dataclasses import replace

import pytest

import capstan
from capstan.checkers.measures import measures_of
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.cli.main import main
from capstan.history import bodies
from capstan.report import message_rows
from cluster.base.files.spool import Spool
from cluster.bus.wire import pack
from cluster.journal.records import JOURNAL_SPOOLING, SEND
from tests.capstan.checkers.runs import write as answered_write
from tests.cluster.own_hosts import programs
from tests.cluster.own_hosts.programs import run, write

PINGS = """
async def server(host):
    while True:
        request = await host.receive("ping")
        request.reply({"pong": request.body["n"]})

async def client(host):
    await asyncio.sleep(0.45)
    for n in range(10):
        try:
            await host.call("server-0", "ping", {"n": n}, timeout=1 if n < 3 else 0.05)
        except TimeoutError:
            pass
        await asyncio.sleep(0.1)
"""
PAIR = {"server": "node.py:server", "client": "node.py:client"}
PING, PONG = len(pack({"n": 0})), len(pack({"pong": 0}))
COUNTED = [{"messages": {"atMost": 100}}]


@pytest.fixture(scope="module")
def pinged(tmp_path_factory):
    """The fourth ping is lost, and each reply arrives twice."""
    folder = tmp_path_factory.mktemp("pings")
    timeline = [{"dropNth": {"kinds": "ping", "n": 4}}, {"duplicate": "100%", "from": "server-0"}]
    return run(folder, PINGS, add=PAIR, timeline=timeline, checks=COUNTED, out=folder / "run")


def judged(case, **options):
    return evaluate(case, [ManualCheckRequest("messages", options)]).results[0].finding


def test_the_table_has_one_row_for_each_sending_with_its_fate(pinged):
    rows = pinged.rows("messages")
    assert capstan.load(pinged.folder).rows("messages") == rows
    pings, replies = ([row for row in rows if row["kind"] == kind] for kind in ("ping", "ping.reply"))
    assert [row["outcome"] for row in pings] == [*["delivered"] * 3, "lost", *["delivered"] * 6]
    assert (pings[3]["fault"], pings[3]["arrived"]) == (pinged.rows("faults")[0]["id"], None)
    assert [row["answers"] for row in replies] == [row["id"] for row in pings if row["outcome"] == "delivered"]
    assert {(row["sender"], row["receiver"], row["bytes"], row["copies"]) for row in replies} == {
        ("server-0", "client-0", PONG, 1)
    }
    assert len(rows) == pinged.checks[0].finding.figures["count"] == 19


def test_a_long_journal_gives_the_same_rows_in_parts(pinged, monkeypatch):
    monkeypatch.setattr(message_rows, "_PART", 7)
    spool = Spool(JOURNAL_SPOOLING)
    spool.recent += pinged.run.records
    in_parts = message_rows.message_rows(replace(pinged.run, records=spool))
    assert list(in_parts) == list(message_rows.message_rows(pinged.run))


@pytest.mark.parametrize(
    ("options", "outcome", "words"),
    [
        ({"atMost": 19}, "ok", f"19 messages with {10 * PING + 9 * PONG} bytes were sent"),
        ({"atMost": 18}, "violated", "but at most 18 messages are allowed"),
        ({"kinds": ["*.reply"], "bytes": 9 * PONG}, "ok", "9 messages"),
        ({"from": "server", "atMost": 99, "bytes": 9 * PONG - 1}, "violated", f"at most {9 * PONG - 1} bytes"),
        ({"to": "kind:server", "bytes": "1KB"}, "ok", "10 messages"),
        ({"from": "client-0", "per": "second", "atMost": 4.6}, "ok", "4.5 messages"),
        ({"from": "client-0", "per": "second", "atMost": 4.5}, "violated", "4.55 messages"),
        ({"kinds": "abort", "atMost": 0}, "ok", "no abort was sent"),
        ({"kinds": "pnig", "atMost": 5}, "unknown", "these hosts have sent ping, ping.reply"),
        ({"from": ["server", "clinet"], "atMost": 99}, "unknown", "no host 'clinet'"),
        ({"per": "operation", "atMost": 5}, "unknown", "add a workload"),
        ({}, "unknown", "no limit is set"),
    ],
    ids=str,
)
def test_the_check_limits_what_its_options_choose(pinged, options, outcome, words):
    finding = judged(pinged.run, **options)
    assert finding.outcome == outcome, finding.summary
    assert words in finding.summary


def test_only_answered_operations_count(pinged):
    operations = (answered_write(1, 0, 1), answered_write(2, 1, 2), answered_write(3, 1, 2, outcome="fail"))
    finding = judged(replace(pinged.run, operations=operations), per="operation", atMost=9)
    assert (finding.outcome, finding.figures["perOperation"]) == ("violated", 9.5)


@pytest.mark.parametrize("options", [{"bytes": "much"}, {"bytes": -1}, {"atMost": -1}, {"per": "host"}])
def test_an_impossible_limit_is_refused(pinged, options):
    with pytest.raises(capstan.UsageError):
        judged(pinged.run, **options)


def test_the_measures_of_two_checks_are_named_by_what_they_count(pinged):
    checks = [ManualCheckRequest("messages", {"from": (kind,), "atMost": 99}) for kind in PAIR]
    measures = measures_of(evaluate(pinged.run, checks), checks)
    assert (measures["messages-server.count"].value, measures["messages-client.bytes"].value) == (9, 10 * PING)


SEEING = """
def judge(run):
    seen = [(each["kind"], each["bytes"], each.get("body", "absent")) for each in run["messages"][:1]]
    return {"verdict": "ok", "reason": f"{len(run['messages'])} {seen}"}

def blind(run):
    return {"verdict": "violated" if "messages" in run else "ok", "reason": "it has not asked"}
"""


@pytest.mark.fast(world="sim")
@pytest.mark.parametrize(
    ("world", "body"),
    [pytest.param("sim", {"pong": 0}, marks=pytest.mark.slow), pytest.param("proc", "absent", marks=pytest.mark.proc)],
)
def test_both_worlds_count_alike_and_an_own_check_gets_what_it_asks_for(tmp_path, world, body):
    (tmp_path / "check.py").write_text(SEEING)
    code = PINGS.replace("    await asyncio.sleep(0.45)\n", "    await host.receive()\n    host.decide('go')\n")
    code = code.replace(
        "(host):\n    while", "(host):\n    await asyncio.sleep(1)\n    host.send('client-0', 'go')\n    while"
    )
    own = [{"own": {"run": "check.py:judge", "messages": ["*.reply"]}}, {"own": {"run": "check.py:blind"}}]
    result = run(tmp_path, code, world=world, add=PAIR, duration="4s", checks=[*own, *COUNTED])
    assert result, result.reason
    assert result.checks[0].finding.summary.endswith(f"10 {[('ping.reply', PONG, body)]}")
    assert result.checks[2].finding.figures["bytes"] == 1 + 10 * (PING + PONG)
    if world == "proc":
        with pytest.raises(capstan.UsageError, match="--world sim"):
            result.rows("messages", bodies=True)


def test_the_bodies_are_those_of_the_run_whatever_the_code_is_now(tmp_path, capsys):
    result = run(tmp_path, PINGS, add=PAIR, checks=COUNTED)
    assert result.rows("messages", bodies=True)[1]["body"] == '{"pong": 0}'
    folder = tmp_path / "run"
    assert main(["run", str(tmp_path / "test.yaml"), "--out", str(folder), "--no-report"]) == 0
    write(tmp_path, PINGS.replace("pong", "pang"))
    assert stat.S_IMODE((folder / "bodies.msgpack").stat().st_mode) == 0o600
    capsys.readouterr()
    assert main(["logs", "--journal", "--run", str(folder), "--bodies", "--kind", "*.reply"]) == 0
    assert '{"pong": 9}' in capsys.readouterr().out
    assert main(["export", str(folder), "messages", "--bodies"]) == 0
    assert list(csv.DictReader(io.StringIO(capsys.readouterr().out)))[-1]["body"] == '{"pong": 9}'
    assert main(["export", str(folder), "faults", "--bodies"]) == 2

    (folder / "bodies.msgpack").write_bytes((folder / "bodies.msgpack").read_bytes()[:-5])
    with pytest.raises(capstan.UsageError, match="damaged"):
        capstan.load(folder).rows("messages", bodies=True)
    (folder / "bodies.msgpack").unlink()
    with pytest.raises(capstan.UsageError, match="a new run keeps its bodies"):
        capstan.load(folder).rows("messages", bodies=True)


def test_bodies_pass_the_filter_of_secrets_whatever_their_kind_is_called(tmp_path):
    code = """
    async def run(host, password):
        host.send("node-0", "store.put", [password, password.encode(), {password: 1}, b"\\xff"])
        host.send("node-0", "secret.many", {"token": 7, "key": "k", "password": 123, "apiKey": "never-seen-before"})
    """
    add = {"node": {"run": "node.py", "args": {"password": "hunter2hunter2"}}}
    result = run(tmp_path, code, add=add, checks=COUNTED, out=tmp_path / "run")
    for each in (result, capstan.load(result.folder)):
        assert [json.loads(row["body"]) for row in each.rows("messages", bodies=True)] == [
            ["***", "***", {"***": 1}, "<1 bytes>"],
            {"token": 7, "key": "k", "password": "***", "apiKey": "***"},
        ]


def test_a_run_keeps_its_latest_bodies_and_gives_up_those_of_components_first(monkeypatch):
    monkeypatch.setattr(bodies, "MOST_KEPT", 100_000)
    kept = bodies.KeptBodies({"node"})

    def send(sender, ids):
        for id in ids:
            kept.add((0.0, 0, sender, 1, SEND, "kind", sender, id, 0, 700), bytes(700))
        return [sent[7] for sent, _ in kept.bodies if sent[2] == "node-0"]

    send("node-0", range(50))
    assert send("kubelet-0", range(500)) == list(range(50))
    own = send("node-0", range(50, 500))
    assert 75 <= len(own) == len(kept.bodies) <= 100
    assert own == list(range(500 - len(own), 500))


def test_a_run_without_code_of_the_user_is_replayed_for_its_bodies(tmp_path):
    text = (
        "{capstan: 1, cluster: {profile: fast, only: store, masters: 3}, duration: 0.2s, "
        "settle: 0s, checks: [converged]}"
    )
    result = capstan.run(text, world="sim")
    assert result.run.bodies is None
    appends = [row for row in result.rows("messages", bodies=True) if row["kind"] == "raft.append"]
    assert "prev_index" in json.loads(appends[0]["body"])


@pytest.mark.slow
def test_the_run_of_a_finding_and_a_run_in_a_simulated_cluster_have_bodies(tmp_path):
    write(tmp_path, PINGS)
    file = programs.scenario(tmp_path, add=PAIR, checks=[{"messages": {"atMost": 1}}])
    found = tmp_path / "found"
    assert main(["run", str(file), "--seeds", "1", "--jobs", "1", "--keep-failures", str(found)]) == 1
    assert capstan.load(found / "seed-0").rows("messages", bodies=True)[0]["body"] == '{"n": 0}'
    add = {kind: f"{tmp_path}/{function}" for kind, function in PAIR.items()}
    with capstan.Cluster.simulated(only="hosts", add=add) as cluster:
        assert cluster.run(file).rows("messages", bodies=True)[0]["body"] == '{"n": 0}'
