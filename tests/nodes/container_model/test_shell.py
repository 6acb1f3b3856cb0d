"""Where the simulator's shell stops, and what it makes of endless loops. tests/proc compares the rest with `sh`."""

import math
from random import Random

import pytest

from nodes.container_model.shell import Surroundings, follow


def sh(script, **more):
    return follow(["sh", "-c", script], Surroundings({"N": "3"}, ("/data",)), **more)


NOT_FOLLOWED = {
    "echo a; migrate --password=secret": "the program `migrate`",
    "./sleep 1": "the program `./sleep`",
    "echo a | grep b": "syntax at '|'",
    "sleep 9 & wait": "syntax at '&'",
    "echo a &> /dev/null": "syntax at '&>'",
    "echo a >&2>&2": "syntax at '>&2'",
    "echo `date`": "syntax at '`date`'",
    "f() { true; }": "syntax at '()'",
    "case a in a) true;; esac": "syntax at 'case'",
    "echo ${N%3}": "syntax at '${N%3}'",
    "echo 'a": "not closed",
    "if true; then": "ends too early",
    "true &&": "ends too early",
    "trap '' TERM; sleep 9": "the program `trap`",
    "[ -f /ready ]": "these arguments of `test`",
    "[ a == a ]": "these arguments of `test`",
    "[ $(date +%s) -gt 5 ]": "`test` with a value that is not known",
    "sleep $((RANDOM % 5))": "this arithmetic",
    "exit $PPID": "`exit` with a value that is not known",
    "for f in *.sql; do true; done": "a `for` loop with",
    "for i in {1..3}; do true; done": "a `for` loop with",
    "echo $((1 / 0))": "this arithmetic",
    "echo $((9 ** 9 ** 9))": "this arithmetic",
    "echo $((010))": "this arithmetic",
    "set -u; echo $NOTHING": "the unset variable NOTHING",
    "set -o pipefail": "these arguments of `set`",
    "PATH=/opt; sleep 1": "a change of PATH",
    "echo a > /etc/a": "whether it can write to /etc",
    "echo a > /data/more/a": "whether it can write to /data/more",
    "sh run.sh": "what `sh` runs here",
    "i=0; while [ $i -ge 0 ]; do i=$((i + 1)); done": "more than 5,000 commands",
    "x=a; while true; do x=$x$x; [ $x ]; done": "characters",
    "x=a; while true; do x=$x$x; sleep 1; done": "characters",
    'while :; do x="$x more"; done': "more than 5,000 commands",
    'export s=\'sh -c "$s"\'; sh -c "$s"': "what `sh` runs here",
    "( " * 99 + "true" + " )" * 99: "nested",
    "true; " * 9999: "characters",
}


@pytest.mark.slow
@pytest.mark.parametrize(("script", "words"), NOT_FOLLOWED.items(), ids=range(len(NOT_FOLLOWED)))
def test_it_names_what_it_does_not_follow(script, words):
    assert words in sh(script).not_followed
    assert "secret" not in sh(script).not_followed


def test_an_unknown_program_matters_only_if_it_is_reached():
    assert (sh("false && migrate").status, sh("false && migrate").not_followed) == (1, "")
    assert sh("sleep 4; migrate; sleep 4").seconds == 4


@pytest.mark.parametrize(
    "script",
    [
        "while :; do :; done",
        "until false; do sleep 1; done; migrate",
        'i=0; while true; do echo "$i: $(date)" >> data/log; i=$((i + 1)); sleep 1; done',
        "while sleep 1; do now=$(date); for i in 1 2; do n=$((n + i)); done; done",
        "tail -f /dev/null",
        "exec sleep infinity",
    ],
)
def test_endless_scripts_are_recognised(script):
    assert (sh(script).seconds, sh(script).not_followed) == (math.inf, "")


def test_a_log_is_worked_out_up_to_a_time():
    outcome = sh("i=0; while true; do echo $i $(date +%T); i=$((i + 1)); sleep 2; done", started_at=60, until=11)
    assert outcome.output == tuple((2 * i, 1, f"{i} 00:01:{2 * i:02}\n") for i in range(6))


def test_no_text_makes_it_raise(seed):
    pieces = "; && || ! ( ) { } $( $(( )) ' \" \\ $ ${ > >& # = - % / 0 1 é \n x $x".split(" ")
    pieces += "if then fi while do done for in break exit exec set export echo test [ ] sleep date +% seq sh -c".split()
    rng = Random(seed)
    for _ in range(3000):
        outcome = sh("".join(rng.choice(pieces) + rng.choice(("", " ", " ")) for _ in range(rng.randint(1, 6))))
        assert 0 <= outcome.status < 256
