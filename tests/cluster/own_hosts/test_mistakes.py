"""A student's file is wrong most of the time. Each mistake is reported at the student's own line."""

import os
import re
import subprocess  # noqa: TID251  (only another process has another order of sets)
import sys

import pytest

import capstan
from cluster.own_hosts.repeatability import unrepeatable_uses
from tests.cluster.own_hosts.programs import decided, run, scenario, write

WHILE_RUNNING = {
    "{}['x']": "KeyError: 'x'",
    "host.send('node-9', 'hello')": "there is no peer 'node-9'; there are node-0, node-1, node-2",
    "host.send('store-0', 'hello')": "there is no peer 'store-0'",
    "host.send(host.peers, 'hello')": "is not the name of one host",
    "host.send('node-0', {'type': 'hello'})": "is no kind of message",
    "host.send('node-0', 'hello', {1, 2})": "msgpack cannot carry this body: can not serialize 'set' object",
    "host.send('node-0', 'hello', {(1, 2): 3})": "a dict has a tuple as a key",
    "host.send('node-0', 'hello', bytes(2 << 20))": "send at most 1,048,576",
    "await host.call('node-0', 'hello', timeout=0.1)": "TimeoutError: node-0 has not answered 'hello' within 0.1 s",
    "host.hosts('nodes')": "there are no hosts of the kind 'nodes'; there is node",
    "host.disk.append('../x', b'')": "'../x' is no name for a file",
    "host.disk.append('x', 'text')": "a disk stores bytes, and not str",
    "host.decide('x', who={1})": "these facts are no JSON",
    "host.decide('x', because='it is late')": "str is no cause of a decision",
    "host.store": "this cluster has no store",
    "host.api": "this cluster has no apiserver",
    "host.disk.sync('x')": "this call of sync does nothing; write `await` before it",
    "pending = host.disk.sync('x')": "this call of sync does nothing",
    "if not host.receive(timeout=1): pass": "this call of receive does nothing",
    "while host.receive() is None: pass": "this call of receive does nothing",
    "[host.call(peer, 'vote') for peer in host.hosts()]": "this call of call does nothing",
    "later = asyncio.sleep(0); await later; 1 / 0": "ZeroDivisionError",
    "raise SystemExit(3)": "SystemExit: 3",
    "input()": "a host has no terminal",
    "import time; time.sleep(1)": "`time.sleep` stops the whole host",
    "while True: pass": "this loop never lets time pass",
    "while True: host.send('node-0', 'again')": "over 50,000 messages",
    "asyncio.get_running_loop().call_later(0.1, lambda: 1 / 0)": "ZeroDivisionError",
}


@pytest.mark.slow
@pytest.mark.parametrize("line", WHILE_RUNNING)
def test_a_mistake_ends_its_host_and_names_the_line(tmp_path, line):
    result = run(tmp_path, f"async def run(host):\n    if host.name == 'node-1' and host.boot == 1:\n        {line}\n")
    assert result.outcome == "violated"
    assert result.reason.startswith("node-1 ended by itself: node.py:5: "), result.reason
    assert WHILE_RUNNING[line] in result.reason


@pytest.mark.parametrize("world", ["sim", pytest.param("proc", marks=pytest.mark.proc)])
def test_an_exception_in_a_task_is_not_lost_and_comes_before_what_the_check_finds(tmp_path, world):
    (tmp_path / "check.py").write_text("def judge(run):\n    return {'verdict': 'violated', 'reason': 'silent'}\n")
    code = """
    async def beat(host):
        host.decide("began")
        print("about to", "fail")
        await asyncio.sleep(0.1)
        host.pears

    async def run(host):
        asyncio.create_task(beat(host))
    """
    result = run(tmp_path, code, world=world, add={"node": "node.py"}, out=tmp_path / "out", duration="0.5s")
    error = "AttributeError: 'Host' object has no attribute 'pears'"
    assert result.reason == f"node-0 ended by itself: node.py:7: {error} (called from node.py:10)"
    log = (tmp_path / "out/log/node-0.log").read_text()
    assert "about to fail" in log
    assert set(re.findall('File "(.*)"', log)) == {"node.py"}


def test_exceptions_that_the_program_takes_or_outruns_are_no_mistakes(tmp_path):
    code = """
    async def fail():
        raise ValueError

    async def run(host):
        asyncio.create_task(host.call(host.peers[0], "unanswered", timeout=0.1))
        taken = await asyncio.gather(asyncio.create_task(fail()), return_exceptions=True)
        try:
            await asyncio.wait_for(asyncio.create_task(fail()), 1)
        except ValueError:
            host.decide("went-on", taken=repr(taken))
    """
    result = run(tmp_path, code, out=tmp_path / "out")
    assert result, result.reason
    assert len(decided(result, "went-on")) == 3
    assert (
        "a task has ended: node.py:7: TimeoutError: node-1 has not answered"
        in (tmp_path / "out/log/node-0.log").read_text()
    )


@pytest.mark.slow
def test_a_loop_that_only_yields_or_swallows_every_error_is_stopped_too(tmp_path):
    code = """
    async def run(host):
        while host.boot == 1:
            try:
                await asyncio.sleep(0)
            except BaseException:
                pass
    """
    assert "node.py:4: this loop never lets time pass" in run(tmp_path, code, add={"node": "node.py"}).reason


@pytest.mark.parametrize(
    ("code", "error"),
    [
        ("async def run(host:\n", "node.py:3: SyntaxError: '(' was never closed"),
        ("import nowhere\n", "node.py:3: ModuleNotFoundError: No module named 'nowhere'"),
        ("while True:\n    pass\n", "node.py:3: this loop never lets time pass"),
        ("async def main(host): ...\n", "node.py: there is no function 'run'; did you mean 'main'?"),
        ("def run(host, pause=1): ...\n", "node.py:3: run cannot wait; write `async def run(host):`"),
        (
            "async def run(host, paus=1): ...\n",
            "node.py:3: run has no parameter 'pause'; did you mean 'paus'?",
        ),
        ("async def run(host, pause=1.0): ...\n", "node.py:3: pause takes a number, and not 'long'"),
    ],
)
def test_a_file_that_cannot_be_loaded_is_refused_before_the_run(tmp_path, code, error):
    with pytest.raises(capstan.UsageError) as refusal:
        run(tmp_path, code, add={"node": {"run": "node.py", "args": {"pause": "long"}}}, out=tmp_path / "out")
    assert str(refusal.value).startswith(error)
    assert not (tmp_path / "out").exists()


@pytest.mark.parametrize(
    ("sections", "error"),
    [
        ({"add": {"worker": "node.py"}}, "'worker' is a name of Capstan's own hosts"),
        ({"add": {"node": "node"}}, "'node' names no function"),
        ({"add": {"node": {"run": "node.py", "timeout": 1}}}, "arguments belong under `args`"),
        ({"add": {"node": {"run": "node.py", "count": 10**9}}}, "is no count of node"),
        ({"add": {"node": {"run": "node.py", "at": "workers"}}}, "cannot run at 'workers'"),
        ({"add": {"node": "absent.py"}}, "there is no such file"),
        ({"cluster": {"only": "hosts", "workers": 2}}, "`workers` has no meaning in a cluster of added hosts alone"),
        ({"workload": "register"}, "with `client: {hosts: node}`"),
        ({"checks": ["linearizable"]}, "linearizable has nothing to judge"),
        ({"timeline": [{"kill": "leader:store"}]}, "leader:store in a cluster of added hosts alone"),
        ({"timeline": [{"kill": "node-3"}]}, "this cluster has no node-3; node-0 to node-2"),
        ({"timeline": [{"kill": "node"}]}, "write kind:node for all of them"),
        ({"timeline": [{"kill": "kind:nodes"}]}, "did you mean kind:node?"),
        ({"timeline": [{"join": 1}]}, "join in a cluster of added hosts alone"),
        ({"timeline": [{"await": "store has a leader"}]}, "in a cluster of added hosts alone"),
    ],
)
def test_a_scenario_that_cannot_be_meant_is_refused(tmp_path, sections, error):
    with pytest.raises(capstan.UsageError) as refusal:
        run(tmp_path, "async def run(host): ...", **sections)
    assert error in " ".join(map(str, getattr(refusal.value, "problems", [refusal.value])))


def test_calls_that_no_seed_repeats_are_named_with_their_lines(tmp_path):
    code = """
    import random, threading as t
    from time import time as now
    from datetime import datetime
    import helper

    async def run(host):
        host.random.random(), random.Random(host.name), datetime.fromtimestamp(host.now())
        now(), random.choice("ab"), datetime.now()
        t.Lock()

    if __name__ == "__main__":
        open("plot.svg")
    """
    (tmp_path / "helper.py").write_text("import socket\ndef dial():\n    socket.socket()\n")
    result = run(tmp_path, code)
    uses = unrepeatable_uses([str(tmp_path / "node.py")])
    assert [use.partition(",")[0] for use in uses] == [
        *(f"node.py:10 calls {name}" for name in ("time.time", "random.choice", "datetime.datetime.now")),
        "node.py:11 calls threading.Lock",
        "helper.py:3 calls socket.socket",
    ]
    assert result.run.meta.unrepeatable == uses


@pytest.mark.slow
def test_a_seed_repeats_a_program_that_goes_through_sets_in_another_process(tmp_path):
    code = """
    async def run(host):
        names = {f"{word}" for word in "the quick brown fox jumps over a lazy dog".split()}
        host.decide("order", orders=[[name for name in names], list(names), [*names], ",".join(names), names.pop()])
        for peer in set(host.peers):
            host.send(peer, "hello")
    """
    write(tmp_path, code)
    program = "import capstan, sys; print(capstan.run(sys.argv[1], world='sim').run.meta.digest)"
    command = [sys.executable, "-c", program, scenario(tmp_path)]
    digests = {subprocess.check_output(command, env=os.environ | {"PYTHONHASHSEED": seed}) for seed in "12"}
    assert len(digests) == 1


@pytest.mark.parametrize(
    "waiting",
    [
        "for each in asyncio.as_completed([note(n) for n in range(200)]): await each",
        "again.extend((await asyncio.wait([asyncio.create_task(note(n), name=str(n)) for n in range(20)]))[0])",
    ],
    ids=["as_completed", "wait"],
)
def test_tasks_that_asyncio_keeps_in_a_set_keep_their_order(tmp_path, waiting):
    code = f"""
    async def run(host):
        started, again = [], []
        async def note(number):
            started.append(number)
            return number
        {waiting}
        results = [each.result() for each in again]
        host.decide("order", is_kept=started == sorted(started) and results == sorted(results))
    """
    assert [each.facts for each in decided(run(tmp_path, code, add={"node": "node.py"}), "order")] == [
        {"is_kept": True}
    ]
