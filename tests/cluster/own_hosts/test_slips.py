"""One table of a student's slips. In both worlds, `run` answers each with the student's line, under a limit of 1 GB.

A run of all slips side by side is the cheap sample. The soak gives each slip a run of its own, on several hosts.
"""

import os
import re
import resource
import subprocess  # noqa: TID251  (only another process can have a limit of memory)
import sys
import textwrap
from pathlib import Path
from typing import NamedTuple

import pytest

import capstan
from capstan.campaign.scenario_job import simulate_and_judge, summarize_run
from capstan.cli.main import main
from capstan.scenario import files
from tests.cluster.own_hosts.programs import scenario

MEMORY = 10**9
HANGS_AFTER = 300
WORLDS = ["sim", pytest.param("proc", marks=pytest.mark.proc)]


class Slip(NamedTuple):
    """The body of a host's function, in which `# here` marks the line to be named and `# caller` its caller.

    The `words` follow that line in the answer. A `heavy` slip is left to the soak, and `faults` are in force."""

    code: str
    words: str
    ends_host: bool = True
    heavy: bool = False
    faults: tuple = ()


FLOOD = """
    while True:
        for peer in (host.name, host.peers[0]):
            host.send(peer, "state", b"x" * 500_000)  # here
        await asyncio.sleep(0.01)
"""
ONLY_ONE_SENDS = """
    while host.name != host.hosts()[0]:
        await host.receive()
    while True:
        host.send(host.peers[0], "state", b"x" * 500_000)  # here
        await asyncio.sleep(0.005)
"""
IN_FLIGHT = r"of the kind 'state' while [\d.]+ MiB of its messages are in flight"
SLIPS = {
    "helper": Slip(
        """
        def last_term(log):
            return log[-1]["term"]  # here
        last_term([])  # caller
        """,
        "IndexError",
    ),
    "recursion": Slip(
        """
        def depth(node):
            return depth(node) + 1  # here
        depth(None)  # caller
        """,
        "RecursionError",
    ),
    "group": Slip(
        """
        async def vote():
            {}["term"]  # here
        async with asyncio.TaskGroup() as group:  # caller
            group.create_task(vote())
        """,
        "KeyError",
    ),
    "gather": Slip(
        """
        async def vote():
            {}["term"]  # here
        asyncio.gather(vote(), vote())  # caller
        """,
        "KeyError",
    ),
    "callback": Slip("asyncio.get_running_loop().call_soon(host.send, 'none', 'x')  # here", "there is no peer"),
    "exit": Slip(
        """
        async def stop():
            raise SystemExit(0)  # here
        asyncio.create_task(stop())  # caller
        """,
        "SystemExit",
    ),
    "cancelled": Slip(
        """
        timer = asyncio.create_task(asyncio.sleep(9))
        timer.cancel()
        await timer  # here
        """,
        "CancelledError",
    ),
    "heartbeats": Slip(
        """
        async def beat():
            while True:
                await host.call(host.name, "heartbeat", timeout=0.1)  # here
        asyncio.create_task(beat())  # caller
        """,
        "TimeoutError",
        ends_host=False,
    ),
    "reset": Slip(
        """
        async def reset():
            timer = asyncio.create_task(asyncio.sleep(9))
            timer.cancel()
            await timer  # here
        asyncio.create_task(reset())  # caller
        """,
        "CancelledError",
        ends_host=False,
    ),
    "debugger": Slip("breakpoint()  # here", "the debugger was quit, or it has no terminal"),
    "blocked": Slip("import queue; queue.Queue().get()  # here", "this call blocks the whole host"),
    "flood": Slip(FLOOD, "'state'"),
    "unreceived": Slip(
        """
        while host.name == host.hosts()[1]:
            host.send(host.peers[0], "state", b"x" * 500_000)
            await asyncio.sleep(0.005)
        await host.receive("vote")  # here
        """,
        "have not been received, such as 'state' from",
        heavy=True,
    ),
    "many-kinds": Slip(
        """
        for number in range(10**9):
            host.send(host.name, f"state{number}", b"x" * 500_000)  # here
            await asyncio.sleep(0.001)
        """,
        "have not been received, such as 'state",
        heavy=True,
    ),
    "no-pause": Slip(
        """
        while True:
            try:
                host.send(host.peers[0], "state", b"x" * 500_000)  # here
            except Exception:
                break
        """,
        IN_FLIGHT,
    ),
    "to-itself": Slip("while True: host.send(host.name, 'state', bytes(500_000))  # here", IN_FLIGHT, heavy=True),
    "delayed": Slip(ONLY_ONE_SENDS, IN_FLIGHT, heavy=True, faults=({"delay": "20s"},)),
    "paused": Slip(ONLY_ONE_SENDS, IN_FLIGHT, heavy=True, faults=({"pause": "paused-1"},)),
    "disk": Slip("while True: host.disk.append('log', bytes(500_000))  # here", "the files of this host", heavy=True),
    "decisions": Slip("while True: host.decide('keep', log='x' * 16_000)  # here", "MiB of decisions", heavy=True),
    "prints": Slip("while True: print('x' * 2000)  # here", "shown states and printed lines", heavy=True),
    "logs": Slip("import logging\nwhile True: logging.warning('x' * 2000)  # here", "printed lines", heavy=True),
    "tasks": Slip("while True: asyncio.create_task(asyncio.sleep(99))  # here", "tasks that have not", heavy=True),
    "timers": Slip(
        "while True: asyncio.get_running_loop().call_later(99, int)  # here",
        "(callbacks in a second|computes for too long)",  # a busy machine keeps a process below the rate
        heavy=True,
    ),
    "list": Slip("log = []\nwhile True: log.append(bytes(500_000))  # here", "MemoryError", heavy=True),
}


def source_of(slip):
    body = textwrap.indent(textwrap.dedent(slip.code).strip("\n"), "    ")
    return f"import asyncio\nasync def run(host):\n{body}\n"


def line_of(slip, mark):
    return next((n for n, line in enumerate(source_of(slip).splitlines(), 1) if line.endswith(mark)), None)


def limit_memory():
    if sys.platform == "linux":  # macOS does not enforce the limit
        resource.setrlimit(resource.RLIMIT_AS, (MEMORY, MEMORY))


def answer(folder, world, counts, *, typed="", **sections):
    """Runs the files that `counts` names on so many hosts each, and returns what the command has printed."""
    add = {name: {"run": f"{name}.py", "count": count} for name, count in counts.items()}
    file = scenario(folder, add=add, **sections)
    done = subprocess.run(
        [Path(sys.executable).with_name("capstan"), "run", file, "--world", world, "--out", folder / "out"],
        input=typed,
        capture_output=True,
        text=True,
        env=os.environ | {"CAPSTAN_BLOCKED_AFTER": "2"},
        preexec_fn=limit_memory,
        timeout=HANGS_AFTER,
    )
    assert not done.stderr
    return done.stdout


def check_slips(folder, world, counts):
    for name in counts:
        (folder / f"{name}.py").write_text(source_of(SLIPS[name]))
    timeline = [fault for name in counts for fault in SLIPS[name].faults]
    ending = [name for name in counts if SLIPS[name].ends_host]
    timeline += [{"await": f"host {name}-0 is down", "within": "120s"} for name in ending]
    printed = answer(folder, world, counts, timeline=timeline, duration="3s")
    for name in counts:
        slip, caller = SLIPS[name], line_of(SLIPS[name], "# caller")
        fate = "ended by itself" if slip.ends_host else r"(died )?at [\d.]+ s"
        callers = rf".*\(called from {name}\.py:{caller}\b" if caller else ""
        line = line_of(slip, "# here")
        assert re.search(rf"{name}-\d+ {fate}: {name}\.py:{line}: .*{slip.words}{callers}", printed), printed
        logs = "".join(path.read_text() for path in folder.glob(f"out/log/{name}-*.log*"))
        for number in filter(None, (line, caller)):
            assert f'File "{name}.py", line {number}, in' in logs


@pytest.mark.slow
@pytest.mark.parametrize("world", WORLDS)
def test_slips_side_by_side_are_each_answered_with_their_line(tmp_path, world):
    sample = {name: slip for name, slip in SLIPS.items() if not slip.heavy}
    check_slips(tmp_path, world, {name: 2 if "peers" in slip.code else 1 for name, slip in sample.items()})


@pytest.mark.soak
@pytest.mark.parametrize("world", WORLDS)
@pytest.mark.parametrize("name", SLIPS)
def test_each_slip_is_answered_with_its_line(tmp_path, name, world):
    check_slips(tmp_path, world, {name: 3})


@pytest.mark.soak
@pytest.mark.parametrize("name", ["flood", "no-pause", "disk", "decisions", "tasks"])
def test_forty_simulated_hosts_share_the_memory(tmp_path, name):
    check_slips(tmp_path, "sim", {name: 40})


@pytest.mark.slow
def test_the_debugger_stops_in_the_students_frame_and_a_run_that_holds_mentions_a_task_that_died(tmp_path):
    code = "term = 41\nbreakpoint()\nfrom pdb import set_trace as stop\nstop()\nhost.decide('lead')\n"
    slip = Slip(code + textwrap.dedent(SLIPS["heartbeats"].code), "")
    (tmp_path / "node.py").write_text(source_of(slip))
    printed = answer(tmp_path, "sim", {"node": 1}, typed="p term + 1\nc\np term + 2\nc\n")
    assert re.findall(r"\(Pdb\) (\d+)", printed) == ["42", "43"]
    assert "HOLDS" in printed
    mention = f"A task of node-0 died at 0.1 s: node.py:{line_of(slip, '# here')}: TimeoutError"
    assert mention in printed
    assert mention in (tmp_path / "out/report.html").read_text()


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run --seeds 2", "run --vary duration=1s,2s", "hunt --seeds 0:2"])
def test_many_runs_mention_a_task_that_died(tmp_path, command, capsys, monkeypatch):
    slip = SLIPS["heartbeats"]
    (tmp_path / "node.py").write_text(source_of(slip))
    nemesis = {"nemesis": {"themes": ["messages"]}} if "hunt" in command else {}
    file = scenario(tmp_path, add={"node": {"run": "node.py", "count": 2}}, **nemesis)
    monkeypatch.chdir(tmp_path)
    verb, *options = command.split()
    main([verb, str(file), "--jobs", "1", *options])
    mention = rf"task died in 2 runs, first with seed 0\. .* node\.py:{line_of(slip, '# here')}: TimeoutError"
    assert re.search(mention, capsys.readouterr().out)


def test_a_campaign_counts_a_crash_as_such_although_it_has_left_a_check_unknown(tmp_path):
    (tmp_path / "node.py").write_text(source_of(Slip("{}['term']", "")))
    file = scenario(tmp_path, timeline=[{"kill": "node-0", "at": "500ms"}], checks=["faults-hit"])
    result = summarize_run(*simulate_and_judge(files.load(file), 0))
    assert (result.failed, result.kind) == (("faults-hit",), "node-N ended by itself: node.py:3")


def test_a_pause_is_reported_until_its_resume(tmp_path):
    (tmp_path / "node.py").write_text(source_of(Slip("pass", "")))
    timeline = [{"pause": "node-0", "at": "1s"}, {"resume": "node-0", "at": "2s"}]
    result = capstan.run(scenario(tmp_path, timeline=timeline, duration="5s", checks=["faults-hit"]), world="sim")
    pause = result.rows("faults")[0]
    assert pause["end"] - pause["start"] == pytest.approx(1)


@pytest.mark.proc
def test_a_short_run_on_processes_waits_for_a_flood_that_catches_its_error(tmp_path):
    code = "while True:\n    try: host.send(host.name, 'x', bytes(2000))  # here\n    except Exception: pass"
    slip = Slip(code, "")
    (tmp_path / "node.py").write_text(source_of(slip))
    printed = answer(tmp_path, "proc", {"node": 1}, duration="100ms")
    assert f"node-0 ended by itself: node.py:{line_of(slip, '# here')}: " in printed


def test_the_rest_of_a_password_with_a_comma_is_not_quoted(tmp_path, capsys, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert main(["up", "--only", "hosts", "--add", "n=node.py:run,password=Toad-Elm-12,Toad-Elm-34"]) == 2
    error = capsys.readouterr().err
    assert "the part after comma 2 has no value" in error
    assert "Toad" not in error
