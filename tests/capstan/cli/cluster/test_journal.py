"""`logs --journal` on the files of a cluster and on a recorded run, and `report --bodies`."""

import json
import re

import pytest

from capstan.cli.main import main
from capstan.execution.runner import simulate
from capstan.report.diagrams import column_codec, page_data
from capstan.report.messages import match_in_parts
from capstan.scenario import files
from cluster.journal.records import frame
from cluster.proc.layout import Layout

SCENARIO = """
capstan: 1
name: short
cluster: {profile: fast, only: store, masters: 3}
workload: {type: register, clients: 2, rate: 10}
timeline: [wait: 1s]
checks: [one-leader-per-term]
"""
RECORDS = [
    (1.0, 1, "store-1", 1, "raft", {"sent": [3, 17, 2]}),
    (1.0, 1, "store-1", 1, "send", "raft.prevote", "store-0", 1, 0, 4),
    (2.0, 2, "store-0", 1, "raft", {"sent": [2, False]}),
    (2.0, 2, "store-0", 1, "send", "raft.prevote-reply", "store-1", 1, 0, 4),
    (3.0, 3, "store-1", 1, "send", "raft.vote", "store-2", 2, 0, 4),  # as earlier releases wrote it
    (4.0, 1, "store-2", 1, "boot", {}),
]
LINES = [
    "store-1.1 1 send raft.prevote to store-0 id=1 bytes=4 term=3 last_index=17 last_term=2",
    "store-0.1 2 send raft.prevote-reply to store-1 id=1 bytes=4 term=2 granted=false",
    "store-1.1 3 send raft.vote to store-2 id=2 bytes=4",
    "store-2.1 1 boot",
]


@pytest.fixture
def layout(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    layout = Layout.of(tmp_path / ".capstan" / "dev")
    (layout.root / "journal").mkdir(parents=True)
    for record in RECORDS:
        with layout.journal(record[2], 1).open("ab") as file:
            file.write(frame(record))
    return layout


@pytest.mark.parametrize(
    ("words", "shown"),
    [
        ("", [0, 1, 2, 3]),
        ("--component store-0,store-2", [1, 3]),
        ("--component store-* --kind raft.prevote*", [0, 1]),
        ("--peer store-2", [2]),
        ("--kind raft.* --tail 1", [2]),
    ],
)
def test_hosts_and_kinds_are_chosen(layout, capsys, words, shown):
    assert main(["logs", "--journal", *words.split()]) == 0
    assert [line.split(" ", 1)[1] for line in capsys.readouterr().out.splitlines()] == [LINES[n] for n in shown]


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ("--journal --peer stor", "there is no journal of 'stor'; one of: store-0"),
        ("--journal --bodies", "add --follow"),
        ("--component store-0 --kind raft.*", "add --journal"),
        ("--component store-0 --previous", "one log for all its boots"),
        ("--journal -c web", "is for the log of a pod"),
        ("--journal --run nowhere", "there is no run here"),
        ("--journal --run nowhere -f", "does not go on"),
    ],
)
def test_mistakes(layout, capsys, words, error):
    assert main(["logs", *words.split()]) != 0
    assert error in capsys.readouterr().err


def test_the_gym_allows_one_journal_at_a_time_and_no_bodies(layout, capsys):
    (layout.root / "gym.json").write_text("{}")
    with layout.journal("store-0", 1).open("ab") as file:
        file.write(frame((5.0, 3, "store-0", 1, "drop", "raft.vote", "store-1", 2, "f1")))
        file.write(frame((5.0, 4, "store-0", 1, "hindered", {"rule": "f1"})))
    layout.journal("supervisor", 1).touch()
    for more in ((), ("--journal",)):
        assert main(["logs", "--component", "supervisor", *more]) == 1
        assert "gym" in capsys.readouterr().err
    assert main(["logs", "--journal"]) == 1
    assert main(["logs", "--journal", "--component", "s*"]) == 1
    assert not capsys.readouterr().out
    assert main(["logs", "--journal", "--component", "store-0", "-f"]) == 0
    out, error = capsys.readouterr()
    assert LINES[1] in out
    assert out.endswith("drop raft.vote peer=store-1 id=2: lost\n")
    assert "hidden during a round of the gym" in error


@pytest.mark.slow
def test_a_replay_gives_the_bodies_of_a_simulated_run(tmp_path, monkeypatch, capsys):
    def bodies_in_report():
        assert main(["report", "run", "--bodies"]) == 0
        packed = max(re.findall(r"[\w+/=]+", (tmp_path / "run" / "report.html").read_text()), key=len)
        return "".join(column_codec.unpack(packed)[0]["bodies"])

    monkeypatch.chdir(tmp_path)
    (tmp_path / "s.yaml").write_text(SCENARIO)
    main(["run", "s.yaml", "--out", "run", "--no-report"])
    words = ["logs", "--journal", "--run", "run", "--bodies", "--kind", "raft.append"]
    assert main(words) == 0
    assert '"op": "store.put"' in capsys.readouterr().out
    assert '"op": "store.put"' in bodies_in_report()
    monkeypatch.setattr(page_data, "MAX_BODIES", 100)
    assert "the page is full" in bodies_in_report()

    summary = json.loads((tmp_path / "run" / "run.json").read_text())
    summary["meta"]["seed"] += 1
    (tmp_path / "run" / "run.json").write_text(json.dumps(summary))
    assert main(words) == 1
    assert "the replay differs" in capsys.readouterr().err


def test_a_send_has_ten_fields_and_raft_has_its_numbers_in_parts_of_any_size(tmp_path):
    (tmp_path / "short.yaml").write_text(SCENARIO)
    records = list(simulate(files.load(tmp_path / "short.yaml"), 0).records)
    assert {len(record) for record in records if record[4] == "send"} == {10}
    of_raft = [each for part in match_in_parts(records, 7) for each in part if each.kind.startswith("raft.")]
    assert of_raft
    assert all(each.summary for each in of_raft)


@pytest.mark.parametrize(("words", "is_told"), [("-f", True), ("-f --kind raft.*", False), ("", False)])
def test_following_all_messages_prints_how_to_narrow_them(layout, capsys, words, is_told):
    assert main(["logs", "--journal", *words.split()]) == 0
    assert ("narrow it with --component, --peer or --kind" in capsys.readouterr().err) == is_told
