"""The simulator's shell against the machine's own: the same status, output and seconds of sleep."""

import shutil
import subprocess
from random import Random

import pytest

from nodes.container_model.shell import STDERR, STDOUT, Surroundings, follow

pytestmark = pytest.mark.proc

ENV = {"WORDS": " a  b ", "N": "3", "EMPTY": ""}
SCRIPTS = r"""
false && echo done
false || echo other; true || echo no && echo yes
false; echo $?; ! true; echo $?; ! false
echo a; exit 259; echo b
false; exit
set -e; false || true; false && true; ! true; echo on; false; echo no
set -e; if false; then echo a; elif { false; true; }; then echo b; else echo c; fi; (false; echo no); echo no
set -e; { false && true; }; echo on; (false && true); echo no
set -e; (false; echo in) || echo out; set +e; false; echo on
set -eu; echo ${NOTHING:-none} ${EMPTY:-empty} ${N:-1} "${N}x"
exec sh -c 'sleep 2; exit 4'; echo no
A=1; export B=2; sh -c 'echo "[$A][$B][$N] $0 $1 $#"; exit 3' zero one; echo $?
sh -ec 'false; echo no' || sleep 0.5 1m
for i in 1 2 3; do sleep $i; echo round $i; done; echo $i
for w in $WORDS"" x$WORDS "$WORDS" $EMPTY "$EMPTY"; do echo "[$w]"; done
for i in $(seq 1 2 9); do [ $i -eq 3 ] && continue; test $i -gt 6 && break; echo $i; done
false; for i in $EMPTY; do false; done
i=0; while [ $i -lt 12 ]; do i=$((i + 1)); sleep 1; done; echo $i
i=9; until [ "$i" = 0 ]; do i=$(($i - 1)); false; done
i=0; while true; do i=$((i+1)); if [ $i -ge 20 ]; then exit $i; fi; done
a=0 b=0 c=0 d=0 e=0; while [ $e = 0 ]; do e=$d d=$c c=$b b=$a a=1; echo x; done
echo $((7 / -2)) $((-7 % 2)) $((2 * (N + 1))) $((NOTHING))
x=$(echo a; sleep 3; exit 5); echo "$? $x"; (x=b; exit 6); echo $? $x
echo 'a  $N' "b  $N \$N \"" c\ \ d a#b $ # no
echo -n a; echo b >&2; echo c > /dev/null; echo d 1>&2 2>/dev/null; echo e 2>/dev/null >&2
[ -z "$EMPTY" ] && [ -n "$N" ] && [ ! a = b ] && [ a != b ] && [ x ] && ! [ ] && echo all
date > /dev/null; date +%s > /dev/null && echo if then done
""".strip().splitlines()
LINES = "if true\nthen\n  echo a \\\n b &&\n\n echo c # d\nfi\n\nfor x in 1\ndo\n  exit 2\ndone\n"
SIMPLE = (
    *("true", "false", "false", "echo $? $x", "echo $N >&2", "x=$((x + 1))", "[ ${x:-0} -lt 2 ]", "x=$(false)"),
    *("set -e", "set -e", "set +e", "exit 3", "exit", "sleep 1", "y=$(echo a; exit 2)"),
)


def generated(rng, depth=2):
    def inner():
        return generated(rng, depth - 1)

    def command():
        if not depth or rng.random() < 0.6:
            return rng.choice(SIMPLE)
        return rng.choice(
            (
                lambda: f"( {inner()} )",
                lambda: f"{{ {inner()}; }}",
                lambda: f"if {inner()}; then {inner()}; fi",
                lambda: f"if {inner()}; then {inner()}; else {inner()}; fi",
                lambda: f"for i in 1 2; do {inner()}; {rng.choice(('break', 'continue', 'echo $i'))}; done",
                lambda: f"while [ $((n{depth} + 0)) -lt 4 ]; do n{depth}=$((n{depth} + 1)); {inner()}; done",
            )
        )()

    words = [f"{rng.choice(('; ', '; ', ' && ', ' || '))}{'! ' * (rng.random() < 0.1)}{command()}" for _ in range(3)]
    return "".join(words[: rng.randint(1, 3)]).lstrip(";&| ")


@pytest.fixture(params=["sh", "bash"])
def agrees(request, tmp_path):
    """Compares one script, and returns whether the simulator has followed it. The real `sleep` only keeps accounts."""
    if not (shell := shutil.which(request.param)):
        pytest.skip(f"the machine has no {request.param}")
    slept = tmp_path / "slept"
    (tmp_path / "sleep").write_text(f'#!/bin/sh\necho "$@" >> {slept}\n')
    (tmp_path / "sleep").chmod(0o755)

    def agrees(script):
        ours = follow([request.param, "-c", script], Surroundings(ENV))
        if ours.not_followed:
            return False
        slept.write_text("")
        env = {**ENV, "PATH": f"{tmp_path}:/usr/bin:/bin"}
        real = subprocess.run(
            [shell, "-c", script], env=env, cwd=tmp_path, stdin=subprocess.DEVNULL, capture_output=True, text=True
        )
        seconds = sum(float(word[:-1]) * 60 if word[-1] == "m" else float(word) for word in slept.read_text().split())
        out, err = ("".join(text for _, to, text in ours.output if to == wanted) for wanted in (STDOUT, STDERR))
        assert (ours.status, out, err, ours.seconds) == (real.returncode, real.stdout, real.stderr, seconds), script
        return True

    return agrees


def test_scripts_do_what_they_do_in_a_real_shell(agrees):
    assert [script for script in (*SCRIPTS, LINES, "") if not agrees(script)] == []


def test_generated_scripts_do_what_they_do_in_a_real_shell(agrees, seed):
    rng = Random(seed)
    assert sum(agrees(generated(rng)) for _ in range(60)) > 40
