"""The checks `invariant` and `eventually`."""

import pytest

import capstan
from capstan.campaign.scenario_job import simulate_and_judge, summarize_run
from capstan.checkers.registry import evaluate
from capstan.history.host_states import broken_rules, ending_rule
from capstan.report.summary import summary
from capstan.scenario import reader
from cluster.own_hosts import guard, watchdog
from tests.cluster.own_hosts.programs import run, scenario, write

WORLDS = ["sim", pytest.param("proc", marks=pytest.mark.proc)]
FORGETFUL = """
async def run(host):
    for count in range(1_000):
        host.show(count=count)
        host.send(host.name, "counted")
        await asyncio.sleep(0.05)
"""
"""Each host counts, and begins again after a crash."""
RULES = """
highest = {}

def grows(states):
    for host, state in states.items():
        if state["count"] < highest.get(host, 0):
            return f"{host} has gone back"
        highest[host] = state["count"]

def all_up(states):
    return all(state["up"] for state in states.values())

def reaches_30(states):
    assert min(state["count"] for state in states.values()) >= 30

def not_negative(states):
    return all(state["count"] >= 0 for state in states.values())
"""
CRASH = [{"kill": "node-1", "when": "hosts shown:count=4 >= 1", "for": "0.2s"}]


def judged(folder, *checks, code=FORGETFUL, rules=RULES, **sections):
    write(folder, rules, "rules.py")
    return run(folder, code, checks=list(checks), **{"duration": "1s", **sections})


def rule(check, function, **options):
    return {check: {"run": f"rules.py:{function}", **options}}


def outcomes(result):
    return [each.finding.outcome for each in result.checks]


def test_the_step_that_breaks_an_invariant_is_the_last_of_the_run(tmp_path):
    checks = ["faults-hit", {"own": {"run": "check.py:judge"}}, rule("eventually", "all_up")]
    checks += [rule("invariant", "not_negative"), rule("invariant", "grows", name="monotonic")]
    timeline = [{"loss": "0.01%", "for": "1s"}, *CRASH]
    result = judged(tmp_path, *checks, timeline=timeline, out=tmp_path / "out")
    assert outcomes(result) == ["ok", "unknown", "unknown", "ok", "violated"]
    assert result.reason.startswith("invariant: monotonic was broken at 0.400 s by node-1: node-1 has gone back")
    loaded = capstan.load(tmp_path / "out")
    broken = ending_rule(loaded.run)
    assert (broken.name, broken.host, broken.boot, broken.time) == ("monotonic", "node-1", 2, loaded.run.meta.seconds)
    assert broken.is_at(result.run.records[-1])
    assert list(loaded.run.meta.phases) == ["boot", "steady", "timeline"]
    (tmp_path / "rules.py").unlink()
    verdict = evaluate(loaded.run, reader.read(loaded.run.scenario, "test.yaml", tmp_path).checks)
    assert verdict.reason == result.reason
    text = summary(loaded.run, verdict)
    assert "node-1: count=0\n" in text
    assert "\nthe run did not finish" not in text


@pytest.mark.parametrize("fault", [{"kill": "node-1", "for": "1s"}, {"restart": "node-1"}, {"poweroff": "node-1"}])
def test_a_crash_is_a_change(tmp_path, fault):
    result = judged(tmp_path, rule("invariant", "all_up"), timeline=[{**fault, "at": "0.32s"}])
    assert result.reason == "invariant: all_up was broken at 0.320 s by node-1"
    assert "node-1: (down) count=6" in result.checks[0].finding.because


@pytest.mark.parametrize(("count", "phase"), [(0, "timeline"), (22, "settle"), (27, "settle")])
def test_an_invariant_holds_in_every_phase(tmp_path, count, phase):
    rules = f"{RULES}\ndef small(states):\n    return all(state['count'] < {count} for state in states.values())"
    result = judged(tmp_path, rule("eventually", "reaches_30"), rule("invariant", "small"), rules=rules)
    assert outcomes(result) == ["unknown", "violated"]
    assert list(result.run.meta.phases)[-1] == phase
    assert result.run.meta.seconds == pytest.approx(count * 0.05)


def test_a_violation_can_be_expected(tmp_path):
    check = {"invariant": {"run": "rules.py:grows"}, "expect": "violated"}
    result = judged(tmp_path, check, "faults-hit", timeline=CRASH, out=tmp_path / "out")
    assert result, result.reason
    assert capstan.load(tmp_path / "out")


@pytest.mark.slow
def test_it_ends_a_run_with_a_whole_cluster_too(tmp_path):
    result = judged(
        tmp_path,
        rule("invariant", "grows"),
        cluster={"masters": 1, "workers": 1},
        timeline=[{"restart": "node-1", "after": "0.3s"}],
    )
    assert (result.outcome, result.subject) == ("violated", "your hosts: node")
    assert result.run.meta.seconds == ending_rule(result.run).time


def test_each_run_and_each_check_has_its_own_globals_and_a_hunt_tells_the_rules_apart(tmp_path):
    write(tmp_path, FORGETFUL)
    write(tmp_path, RULES, "rules.py")
    add = {"node": {"run": "node.py", "count": 2}, "other": "node.py"}
    checks = [rule("invariant", "grows", hosts=kind, name=f"{kind}s-grow") for kind in add]
    file = scenario(tmp_path, add=add, checks=checks, timeline=CRASH)
    read = reader.read(file.read_text(), "test.yaml", tmp_path)
    first, second = (simulate_and_judge(read, 0) for _ in range(2))
    assert first[0].meta.digest == second[0].meta.digest
    assert [each.finding.outcome for each in second[1].results] == ["violated", "ok"]
    assert "other-0" not in second[1].results[0].finding.proof
    assert summarize_run(*second).findings == ("invariant nodes-grow", "invariant")


@pytest.mark.parametrize("world", WORLDS)
def test_both_rules_hold_in_both_worlds(tmp_path, world):
    checks = rule("invariant", "not_negative"), rule("eventually", "reaches_30", within="60s"), "faults-hit"
    result = judged(tmp_path, *checks, world=world, timeline=[{"kill": "node-1", "at": "0.3s", "for": "0.2s"}])
    assert result, result.reason
    assert result.run.meta.seconds < 30


@pytest.mark.proc
def test_a_broken_invariant_ends_a_run_on_real_processes(tmp_path):
    timeline = [{"kill": "node-1", "when": "hosts shown:up=true = 3", "after": "0.5s", "for": "0.2s"}]
    result = judged(tmp_path, rule("invariant", "grows"), world="proc", timeline=timeline, duration="40s")
    assert result.outcome == "violated", result.reason
    broken = ending_rule(result.run)
    assert (broken.host, broken.boot, broken.reason) == ("node-1", 2, "node-1 has gone back")
    assert any(map(broken.is_at, result.run.records))
    assert "node-1: count=0" in result.checks[0].finding.because
    assert result.run.meta.seconds < 40


def test_the_run_goes_on_until_what_must_hold_at_last_does(tmp_path):
    result = judged(tmp_path, rule("eventually", "reaches_30"), rule("eventually", "all_up"))
    assert [each.finding.summary for each in result.checks] == ["reaches_30 held at 1.500 s", "all_up held at 1.200 s"]
    assert result.run.meta.seconds == pytest.approx(1.5)


def test_what_does_not_hold_in_time_is_shown_with_the_last_states(tmp_path):
    result = judged(tmp_path, rule("eventually", "reaches_30", within="0.12s"))
    assert result.reason == "eventually: reaches_30 did not hold within 0.12 s: the assertion at rules.py:15 has failed"
    assert result.checks[0].finding.because[1:] == tuple(f"node-{number}: count=26" for number in range(3))
    assert result.run.meta.complete
    assert [each.name for each in broken_rules(result.run)] == ["reaches_30"]


@pytest.mark.parametrize("check", ["invariant", "eventually"])
def test_a_rule_that_was_never_asked_is_unknown(tmp_path, check):
    result = judged(tmp_path, rule(check, "all_up"), code="async def run(host): ...")
    assert result.outcome == "unknown"
    assert "it was never asked, because no host has shown a state" in result.reason


@pytest.mark.parametrize("check", ["invariant", "eventually"])
@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("return states['node-0']['rol']", "rules.py:4: KeyError: 'rol'"),
        ("return len(states)", "rules.py:3: f has returned"),
        ("return ''", "rules.py:3: f has returned ''"),
        ("return (True for _ in states)", "rules.py:3: f has returned a generator"),
        ("return states['node-0'].pop('count')", "rules.py:4: TypeError: a shown state cannot be changed"),
        ("raise SystemExit(0)", "rules.py:4: SystemExit: 0"),
        ("while True: assert states", "rules.py:4: this loop never lets time pass"),
        ("try: spin()\n    except Exception: return not None", "this loop never lets time pass"),
    ],
)
def test_a_rule_without_an_answer_is_never_green(tmp_path, monkeypatch, check, line, problem):
    monkeypatch.setattr(guard, "MOST_ROUNDS", 5_000)
    rules = f"def f(states):\n    {line}\ndef spin():\n    while True: pass"
    result = judged(tmp_path, rule(check, "f"), rules=rules, duration="0.1s")
    assert result.outcome == "unknown"
    assert problem in result.reason


def test_the_rounds_of_many_questions_are_no_endless_loop(tmp_path, monkeypatch):
    monkeypatch.setattr(guard, "MOST_ROUNDS", 5_000)
    code = "async def run(host):\n    for count in range(20): host.show(count=count)"
    rules = "def f(states):\n    for _ in range(1_000): assert states"
    assert judged(tmp_path, rule("invariant", "f"), code=code, rules=rules)


@pytest.mark.parametrize("world", [pytest.param("sim", marks=pytest.mark.slow), WORLDS[1]])
def test_a_rule_that_blocks_is_ended_at_its_line(tmp_path, monkeypatch, world):
    monkeypatch.setenv(watchdog.VARIABLE, "0.1" if world == "sim" else "1")
    rules = f"import queue\ndef f(states):\n    return queue.Queue().get()\n{RULES}"
    checks = rule("invariant", "f"), rule("eventually", "reaches_30", within="60s")
    result = judged(tmp_path, *checks, rules=rules, world=world)
    # Python's API runs real processes from a thread, in which only the whole run can be ended.
    assert outcomes(result) == ["unknown", "ok" if world == "sim" else "unknown"]
    assert "rules.py:5" in result.reason
    assert "rules.py:5: this call blocks" in result.checks[0].finding.summary


@pytest.mark.parametrize(
    ("rules", "problem"),
    [
        ("def f(states):\n    len(states) == 3", "rules.py:3: f can never fail"),
        pytest.param(
            "def f(states):\n    assert (not states, 'wrong')",
            "rules.py:3: f can never fail",
            marks=pytest.mark.filterwarnings("ignore::SyntaxWarning"),
        ),
        ("def f(states):\n    if states: return True", "rules.py:3: f can never fail"),
        ("def f(states):\n    def g(): return False\n    g()", "rules.py:3: f can never fail"),
        ("def f(states):\n    g()\ndef g(): return False\ndef h(): assert 0", "rules.py:3: f can never fail"),
        ("async def f(states): return False", "rules.py:3: f is asked between two steps"),
        ("def f(): return False", "rules.py:3: f cannot be called"),
        ("def ff(states): return False", "there is no function 'f'; did you mean 'ff'"),
        ("def f(states) return False", "rules.py:3: SyntaxError"),
    ],
)
def test_a_function_that_is_no_rule_is_refused(tmp_path, rules, problem):
    with pytest.raises(capstan.UsageError, match=problem):
        judged(tmp_path, rule("invariant", "f"), rules=rules, out=tmp_path / "out")
    assert not (tmp_path / "out").exists()


def test_a_rule_may_leave_its_assertions_to_helpers(tmp_path):
    write(tmp_path, "def each(state):\n    assert state['count'] < 2, 'too many'", "helpers.py")
    rules = (
        "import helpers\ndef f(states):\n    g(states)\ndef g(states):\n    list(map(helpers.each, states.values()))"
    )
    assert judged(tmp_path, rule("invariant", "f"), rules=rules).reason.endswith("too many (helpers.py:4)")


@pytest.mark.parametrize(
    ("checks", "problem"),
    [
        (["invariant"], "invariant needs a Python function as its `run`"),
        ([{"eventually": {"run": "rules.py"}}], "eventually needs a Python function as its `run`"),
        ([{"invariant": {"run": "other.py:f"}}], "there is no file other.py"),
        ([rule("invariant", "grows", hosts="nodes")], "no added hosts of the kind 'nodes'; did you mean 'node'"),
        ([rule("invariant", "grows"), rule("invariant", "grows", hosts="node")], "two checks invariant are called"),
        ([rule("invariant", "grows", within="1s")], "within"),
    ],
)
def test_a_wrong_check_is_refused(tmp_path, checks, problem):
    with pytest.raises(capstan.UsageError, match=problem):
        judged(tmp_path, *checks)


def test_a_cluster_that_stays_up_is_healed_and_its_earlier_states_count(tmp_path):
    code = "async def run(host):\n    host.show(log=[0], count=2 - host.boot)\n"
    code += "    await host.receive()\n    host.show(log=[0, 1])"
    write(tmp_path, code)
    write(tmp_path, RULES, "rules.py")
    timeline = [{"call": "node-0", "kind": "go", "reply": False}, {"pause": "node-2"}]
    timeline.append({"restart": "node-1", "at": "0.5s"})
    file = scenario(tmp_path, checks=[rule("invariant", "grows")], timeline=timeline)
    add = {"node": {"run": f"{tmp_path}/node.py", "count": 3}}
    with capstan.Cluster.simulated(only="hosts", add=add) as cluster:
        cluster.sleep(1)
        result = cluster.run(file)
        assert result.outcome == "violated", result.reason
        assert result.checks[0].finding.because[1:3] == ("node-0: log=[0, 1] count=1", "node-1: log=[0] count=0")
        assert {host.state for host in cluster.status().hosts.values()} == {"running"}
