"""Targets and conditions that run a command in pods: how they are read, and what their answers amount to."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.execution.cluster_setup import check_supported
from capstan.execution.conditions.pod_answers import judge
from capstan.scenario.conditions import condition
from capstan.scenario.model import PodQuery, TargetTerm
from capstan.scenario.reader import read
from capstan.scenario.semantics import possible_worlds
from capstan.scenario.targets import pod_query, target
from cluster.base.errors import UsageError

WHERE = 'where "redis-cli role" prints master'
ROLE = PodQuery("redis-cli role", "master")
AWKWARD = "a  | b, c+d except e on f where 'g' prints h of i"


def test_a_query_belongs_to_the_name_before_it():
    found = target.parse(f"2 of machine of pod:a, pods:app=db {WHERE} on nodes-of:x=y {WHERE} except pod:b {WHERE}")
    assert found.included == (TargetTerm("pod", "a", True), TargetTerm("pods", "app=db", True, ROLE))
    assert found.on == (TargetTerm("nodes-of", "x=y", False, ROLE),)
    assert (found.excluded, found.number) == ((TargetTerm("pod", "b", False, ROLE),), 2)


@pytest.mark.parametrize(("words", "labels"), [("the pod", "default/"), ("the pod of shop/app=db", "shop/app=db")])
def test_the_pod_is_a_single_one(words, labels):
    assert target.parse(f"machine of {words} {WHERE}").included == (TargetTerm("pods", labels, True, ROLE, True),)


def test_quoted_text_is_not_split_or_tidied():
    text, query = f'where "{AWKWARD}" in db prints "x,  y | z"', PodQuery(AWKWARD, "x,  y | z", "db")
    near, far = target.parse_groups(f"pods:a=b+c=d   {text},  worker-1 | rest")
    assert near.included == (TargetTerm("pods", "a=b+c=d", False, query), TargetTerm("name", "worker-1"))
    assert target.parse(near.text) == near
    assert far.text == "rest"
    counted = condition.parse(f"not pods a=b,c=d {text} on worker-1 ready>=2")
    assert (counted.query, counted.name, counted.where, counted.value) == (query, "a=b,c=d", "worker-1", 2)
    assert counted.negated
    assert condition.parse(f'pod shop/db-0 prints "x,  y | z" for "{AWKWARD}" in db').query == query


@given(st.text("ab '\"\\|,", max_size=12), st.text("ab '\"|,", max_size=6))
def test_a_term_is_refused_or_reads_back_from_its_description(command, line):
    try:
        term = target.parse(f'pod:a where "{command}" prints {line}').included[0]
    except UsageError:
        return
    assert target.parse(target.describe(term)).included == (term,)


@pytest.mark.parametrize(
    ("parse", "text", "problem"),
    [
        (target.parse, "the pod where redis-cli role prints master", "must stand in quotes"),
        (target.parse, 'pod:a where "redis-cli role prints master', "quote is not closed"),
        (target.parse, 'pod:a where "echo \'a" prints a', "quote is not closed in the command"),
        (target.parse, 'pod:a where "role" says master', "`prints` and a text must follow"),
        (target.parse, 'pod:a where "role" prints', "`prints` and a text must follow"),
        (target.parse, 'pod:a where "role" prints the master', "'master' is left over"),
        (target.parse, 'pod:a where "role" prints ""', "one line that is not empty"),
        (target.parse, 'pod:a where " " prints a', "no command"),
        (target.parse, f'pod:a where "{"x" * 5000}" prints a', "more than 4096"),
        (target.parse, 'pod:a where "' + '\\"' * 100_000, "quote is not closed"),
        (target.parse, f"pod:a {WHERE} {WHERE}", "twice"),
        (target.parse, f"workers {WHERE}", "workers names none"),
        (target.parse, "the pod of app=db", "does not say which"),
        (condition.parse, f"pods app=db {WHERE}", "does not say how it should be"),
        (condition.parse, f"pods app=db {WHERE} are Ready", "neither counts pods"),
        (condition.parse, f"nodes {WHERE} = 1", "neither counts pods"),
        (condition.parse, "pod db-0 prints master", "neither counts pods"),
    ],
    ids=lambda value: str(value)[:50] if isinstance(value, str) else "",
)
def test_mistakes_are_named(parse, text, problem):
    with pytest.raises(UsageError, match=problem):
        parse(text)


@pytest.mark.parametrize(
    ("command", "words"),
    [
        ("redis-cli -p 6379 role", ["redis-cli", "-p", "6379", "role"]),
        ("psql -c 'select 1 | 2; $x' --set=a=\"b c\"", ["psql", "-c", "select 1 | 2; $x", "--set=a=b c"]),
        *((text, ["sh", "-c", text]) for text in ("a | b", "a; b", 'a "$B"', "A=b c", "cat /a/*", "a\nb", "a >b")),
    ],
)
def test_only_shell_syntax_needs_a_shell(command, words):
    assert pod_query.argv(PodQuery(command, "x")) == words


@pytest.mark.parametrize(
    ("out", "errors", "status", "prints"),
    [
        ("1\r\n master\r\n", "", 0, True),
        ("master", "", 1, True),
        ("master_link:up\nMaster\n", "", 0, False),
        ("", "master\n", 0, False),
        ("", "not found", 127, None),
    ],
)
def test_prints_means_a_whole_line_of_standard_output(out, errors, status, prints):
    assert judge({}, ROLE, out, errors, status).prints is prints


def test_standard_error_cannot_be_hidden():
    for command in ("a 2>/dev/null | b", "a 2>&1 | b", "a 2> log; b", "a &>log; b", "sh -c 'a 2>&- | b'"):
        with pytest.raises(UsageError, match="redirects standard error"):
            pod_query.take(f'pods where "{command}" prints 0', "")
    for command in ("a 2>&1", "sh -c 'a 2>&1'", "psql -c 'select 2>1, 2>=n, a2>b'"):
        assert pod_query.take(f'pods where "{command}" prints 0', "")[1].command == command


def test_a_star_is_the_only_wildcard():
    matches = {"*, true, *": True, "a[1]?, *": True, ", true,": False, "a[1]?, ?rue, 2": False, "a1*": False}
    for line, prints in matches.items():
        assert judge({}, PodQuery("c", line), "a[1]?, true, 2\n", "", 0).prints is prints, line


@pytest.mark.parametrize(
    "part",
    [
        f"timeline: [{{parallel: [{{partition: 'machine of pods:app=db {WHERE} | rest'}}]}}]",
        f"timeline: [{{kill: store-0, when: 'pods app=db {WHERE} = 1'}}]",
        f"steadyState: ['pods app=db {WHERE} = 1']",
        f"workload: {{type: register, at: 'nodes-of:app=db {WHERE}'}}",
    ],
)
def test_the_simulator_refuses_a_query(part):
    text = f"capstan: 1\nchecks: [one-leader-per-term]\n{part}\n"
    scenario = read(text, "s.yaml")
    assert possible_worlds(scenario) == ("proc",)
    with pytest.raises(UsageError, match="s.yaml:3: `prints` needs real processes"):
        check_supported(scenario, "sim")
    for more in ("worlds: [sim]", "cluster: {pack: 3}"):
        with pytest.raises(UsageError, match="simulated containers run no commands"):
            read(text + more, "s.yaml")
