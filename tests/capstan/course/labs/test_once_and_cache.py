"""Labs 1, 6 and 11 against unusual right solutions, and against wrong ones that no mutant resembles."""

import pytest

from capstan.course.labs import grading
from capstan.course.labs.definition import edited, shipped_lab
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.simulation import Solution

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def broken(process):
    def play(name, replace, seeds=1, trials=(), **parameters):
        lab = shipped_lab(name)
        parameters = lab.parameters_of("ada") | parameters
        solution = Solution(lab, edited(lab.files("reference", parameters), replace, name), parameters, process, True)
        sims = [sim for number in range(seeds) for sim in grading.play(solution, number, trials=trials)]
        return {rule for sim in sims for rule in sim.failures} | {sim.error for sim in sims if sim.error}

    return play


@pytest.fixture(scope="module")
def process():
    with SolutionProcess(300) as started:
        yield started


def server_with(first, each):
    return {
        "from math import inf": "import collections, functools, io, logging\nfrom math import inf",
        "self.execute, self.replies = execute, {}": f"self.execute, self.replies = execute, {{}}; {first}",
        'number = message["number"]': f'number = message["number"]; {each}',
    }


@pytest.mark.parametrize(
    ("first", "each"),
    [
        ("self.log = collections.deque(maxlen=50)", "self.log.append((client, now))"),
        ("self.log = collections.deque(maxlen=10_000)", "self.log.append(message)"),
        ("self.log = []", "self.log = [*self.log[-999:], now]"),
        ("self.log = []", "self.log.append(message); len(self.log) > 777 and self.log.clear()"),
        ("self.counts = collections.Counter()", "self.counts[client, number % 16] += 1"),
        ("self.log = logging.getLogger('server')", "self.log.warning('%500s', message); print(message, 500 * '.')"),
    ],
)
def test_a_server_with_bounded_statistics_keeps_its_points(broken, first, each):
    assert broken("1", server_with(first, each)) == set()


@pytest.mark.parametrize(
    ("first", "each"),
    [
        ("self.log = collections.deque()", "self.log.append(None)"),
        ("self.log = collections.deque(maxlen=10**9)", "self.log.append(now)"),
        ("self.log = ''", "self.log += '.'"),
        ("functools.log = []", "functools.log.append(None)"),
        ("vars(collections)['log'] = {}", "collections.log[now, number] = None"),
        ("self.log = io.StringIO()", "self.log.write('.')"),
        ("self.seen = 0", "self.seen |= 1 << number"),
        ("self.seen = set()", "self.seen.add(number // 50)"),
        ("Server.seen = {}", "Server.seen[message['operation']] = 1"),
        ("seen = []; self.note = lambda n: seen.append(n)", "self.note(number)"),
        ("self.note = functools.cache(lambda n: n)", "self.note(number)"),
    ],
)
def test_a_server_whose_memory_grows_loses_points(broken, first, each):
    assert broken("1", server_with(first, each)) == {"bounded-memory"}


@pytest.mark.fast
def test_growth_in_a_short_run_costs_no_points(broken):
    assert broken("1", server_with("self.log = []", "self.log = [*self.log[-999:], now]"), seeds=2) == set()


IS_NEW = 'client not in self.replies or number > self.replies[client]["number"]'
ACKNOWLEDGES = {
    "self.number, self.due = 0, inf": "self.number, self.due, self.done = 0, inf, inf",
    "self.due = inf\n": "self.due, self.done = inf, now\n",
    "return self.due": "return min(self.due, self.done)",
    "return self.tick(now)": "self.done = inf\n        return self.tick(now)",
    "self.due = now + RETRY_SECONDS": (
        "if self.done < inf:\n            self.done = inf\n            return {'number': 0}\n"
        "        self.due = now + RETRY_SECONDS"
    ),
}
ONCE = {
    "acknowledges": (ACKNOWLEDGES, set()),
    "counts-attempts": ({'"operation": self.operation}': '"operation": self.operation, "at": now}'}, set()),
    "waits-before-it-asks": ({"return self.tick(now)": "self.tick(now)"}, {"retries-in-time"}),
    "gives-up": (
        {
            "self.number += 1": "self.number += 1; self.last = now + 50 * RETRY_SECONDS",
            "now + RETRY_SECONDS": "now + RETRY_SECONDS if now < self.last else 1e9",
        },
        {"all-answered"},
    ),
    "retries-for-ever": (
        {"self.due < inf and": "self.open and", "self.due = inf\n": "self.open = 0\n", "+= 1": "+= 1; self.open = 1"},
        {"retries-in-time"},
    ),
    "empty-result-is-none": ({'return message["result"]': 'return message["result"] or None'}, {"all-answered"}),
    "forgets-idle-clients": (
        server_with("self.at = 0", "now > self.at + 3600 and self.replies.clear(); self.at = now"),
        {"executed-once"},
    ),
    "remembers-a-window": (
        {
            **server_with("self.seen = collections.deque(maxlen=1000)", "key = client, number"),
            IS_NEW: "key not in self.seen and not self.seen.append(key)",
        },
        {"executed-once"},
    ),
    "remembers-a-window-longer-than-the-run": (
        {
            **server_with("self.seen = collections.deque(maxlen=100_000)", "key = client, number"),
            IS_NEW: "key not in self.seen and not self.seen.appendleft(key)",
        },
        {"executed-once"},
    ),
    "refuses-what-has-left-its-window": (
        {
            **server_with(
                "self.seen, self.left = collections.deque(maxlen=5000), {}",
                "key = client, number; self.left.update([self.seen[0]] if len(self.seen) == 5000 else [])",
            ),
            IS_NEW: "number > self.left.get(client, 0) and key not in self.seen and not self.seen.append(key)",
        },
        set(),
    ),
    "compares-one-byte": (
        {'message["number"] == self.number': '(message["number"] - self.number) % 256 == 0'},
        {"right-answer"},
    ),
}


@pytest.mark.parametrize("name", ONCE)
def test_exactly_once_is_judged_by_its_text(broken, name):
    replace, rules = ONCE[name]
    assert broken("1", replace) == rules


WATCHED = 'obj["metadata"]["namespace"] == NAMESPACE'
CACHES = {
    "ignores-an-empty-list": {"in self.objects | listed": "in listed and self.objects | listed"},
    "deletes-in-any-namespace": {WATCHED: f"{WATCHED} or not exists"},
    "namespace-by-prefix": {WATCHED: 'obj["metadata"]["namespace"].startswith(NAMESPACE)'},
    "lists-twice": {"list(self.objects.values())": "2 * list(self.objects.values())"},
    "merges-versions": {"[name] = new": "[name] = new | {'spec': (old or new).get('spec', {}) | new.get('spec', {})}"},
    "few-deletions-known": {"[name] = revision": "[name] = revision; self.ahead = dict([*self.ahead.items()][-5:])"},
    "counts-events": {"self.advance(revision_of(obj))": "self.advance(self.revision + 1)"},
    "no-memory-of-unknown-names": {
        "self.take(obj, False)": "obj['metadata']['name'] in self.objects and self.take(obj, 0)"
    },
}


@pytest.mark.parametrize("name", CACHES)
def test_short_lives_of_a_cache_show_rare_mistakes(broken, name):
    rules = broken("6", CACHES[name], seeds=3, trials=["cache-orders"])
    assert rules
    assert rules <= shipped_lab("6").checks.keys()


@pytest.mark.parametrize(
    ("field", "calls", "rules"),
    [
        ("uid", "(old, None), (None, new)", set()),
        ("uid", "(None, new), (old, None)", {"changes-reported"}),
        ("resourceVersion", "(old, None), (None, new)", {"changes-reported"}),
    ],
)
def test_only_a_new_pod_of_an_old_name_may_be_reported_as_two_changes(broken, field, calls, rules):
    other = f"old and new and old['metadata']['{field}'] != new['metadata']['{field}']"
    report = f"for pair in [{calls}] if {other} else [(old, new)]: self.callback(*pair)"
    assert broken("6", {"self.callback(old, new)": report}, seeds=2) == rules


FAULT = "{at: 2, do: kill, target: all, seconds: 1}"


@pytest.mark.fast
@pytest.mark.parametrize(
    ("old", "new", "found"),
    [
        (FAULT, ", ".join(3 * [FAULT]), ""),
        (FAULT, ", ".join(4 * [FAULT]), "few-faults"),
        ("seconds: 1", "seconds: 18", ""),
        ("seconds: 1", "seconds: 18.1", "between 0 and 20 s"),
        ("at: 2", "at: -1", "between 0 and 20 s"),
        ("do: kill", "do: pause", "no 'pause'"),
        ("lost-writes", "one-vote-per-term", "no 'one-vote-per-term'"),
        ("rule: log-survives-restart", "rule:", "rule-named"),
        ("rule: log-survives-restart", "rule: commit-needs-quorum", "rule-named"),
    ],
)
def test_an_experiment_keeps_to_the_limits_of_the_text(broken, old, new, found):
    rules = broken("11", {old: new}, trials=["experiment-form"], missing="log-survives-restart")
    assert [found in rule for rule in rules] == [True] * bool(found)
