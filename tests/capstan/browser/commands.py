"""Types each command and each action into a page, and sees that it works, or is refused and has changed nothing.

The checks take a function `typed(line)` that returns the status and the output, so they serve a real browser too.
"""

import json
import re
import shlex

POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web", "labels": {"app": "web"}},
    "spec": {"nodeName": "worker-0", "containers": [{"name": "c", "image": "nginx"}]},
}
START = (
    "up --workers 2 --cloud",
    "time stop",
    "create deployment idle --image nginx",
    f"strike {shlex.quote(json.dumps({'apply': {'object': POD}}))}",
    "time until 'pod web is Ready'",
)
WORKING = (
    *START[:2],
    "time back --at 0s",  # the time that has passed until the stop must decide nothing
    *START[2:],
    *("apply -f scenarios/manifests/daemonset-log-agent.yaml", "scale deployment/idle --replicas 2"),
    *("create secret generic key --from-literal a=b", "get secret key -o yaml", "delete secret key"),
    *("describe pod web", "label pod web a=b", "placement web", "top nodes", "rollout status deployment/idle"),
    *("logs web", "logs --component store-0 --journal --tail 3", "exec web -- true", "why pod/web"),
    *("kill proxy-0", "restart proxy-0", "pause proxy-0", "resume proxy-0", "poweroff worker-1", "poweron worker-1"),
    *("partition worker-0|worker-1", "isolate worker-1", "delay 1ms", "loss 1%", "faults", "heal --all"),
    *("node add", "node remove worker-2", 'strike "{join: 1}"', "status", "cap --seconds 1.5"),
    *("store status", "store alarm list", "store backup kept.db", "store verify kept.db", "store compact"),
    *("store hash", "store lease list", "store quota 1000000000", "store member list", "store move-leader store-1"),
    *("store member add store-3 --learner", "store member promote store-3", "store member replace store-3 store-4"),
    *("store member remove store-4", "help", "help --all", "version", "--help", "-h", "down"),
    *("up --store eventual --workers 1", "store conflicts", "time run 1", "time stop", "kill proxy-0"),
    *("time step 100ms", "time show", "time log", "time save saved.yaml", "time back", "time compare", "time redo"),
    *("time choose timeout: store-0", "time choices"),
)
"""Each of these lines has the status 0, in this order."""
REFUSED = (
    *("store restore kept.db", "store recover --member store-0", "store backup other.db --from-disk"),
    *("cap --world proc", "cap --engines=raft", "cap --seed 1", "cap --seeds 2", "cap --distance 5", "cap --out x"),
    *("cap --seconds 1,2", "up --store raftos", "up --store etcd", "up --world proc", "up --ingress", "survive"),
)
OF_TIMELINES = {
    "await": "node worker-0 is Ready",
    "parallel": [{"wait": "10ms"}],
    "sequence": [{"wait": "10ms"}],
    "heal": None,
    "sync": None,
    "say": "hello",
    "wait": "10ms",
}
"""The actions that the table of the worlds leaves out, since they are no faults."""
_NO_SENTENCE = re.compile(r"a bug|Traceback|which a browser lacks|\w+Error\b")


def listed_commands():
    """Returns the words of each command and subcommand that the page offers."""
    import click

    from capstan.browser import prompt
    from capstan.cli.main import cli

    def below(group, name):
        command = group.get_command(click.Context(group), name)
        if not isinstance(command, click.Group):
            return [(name,)]
        return [(name, *rest) for inner in command.list_commands(None) for rest in below(command, inner)]

    names = [name for name in (*prompt.REACHING, *prompt.LOOKING, "up", "down") if not name.startswith("-")]
    return [words for name in names for words in below(cli, name)]


def strikes(*, is_whole):
    """Returns a line for each action, with whether the cluster has to be new after it.

    The whole table has each action in each of its ways on each kind of target."""
    from capstan.scenario.actions import ACTIONS
    from tests.conformance.worlds import cases

    table = cases.table()
    if not is_whole:
        by_action = {}
        for case in table:
            action = case.actions[0]
            aim = "store" if ACTIONS[action].group == "membership" else "apiserver" if action == "api" else "worker"
            if action not in by_action or (case.name.endswith(aim) and not by_action[action].name.endswith(aim)):
                by_action[action] = case
        table = list(by_action.values())
    assert {case.actions[0] for case in table} | OF_TIMELINES.keys() == ACTIONS.keys() - {"call"}  # of added hosts
    found = [(f"strike {shlex.quote(json.dumps({action: given}))}", False) for action, given in OF_TIMELINES.items()]
    for case in table:
        line = f"strike {shlex.quote(json.dumps(case.entries[0]))}" + (" --for 50ms" if case.ends else "")
        removes_pod = case.actions[0] in ("leave", "drain", "evict", "delete")
        found.append((line, removes_pod or (is_whole and case.is_alone)))
    return found


def _work(typed, lines):
    for line in lines:
        status, printed = typed(line)
        assert status == 0, (line, printed)
        assert not _NO_SENTENCE.search(printed), (line, printed)


def check_commands(typed):
    _work(typed, WORKING)
    before = typed("time show")
    for line in REFUSED:
        status, printed = typed(line)
        assert (status, printed[:7], printed.count("\n")) == (2, "error: ", 1), (line, printed)
        assert not _NO_SENTENCE.search(printed), (line, printed)
        assert typed("time show") == before, line


def _shape(typed):
    """Returns the rows of the hosts without their states, and the faults in force."""
    table = typed("status --all")[1]
    return re.findall(r"^\S+-\d+ +\S+-\d+", table, re.MULTILINE), json.loads(_data(typed("faults -o json")[1]))


def _data(printed):
    return "".join(line for line in printed.splitlines() if not line.startswith("note: "))


def check_strikes(typed, lines):
    """The status 2 without an error says that a fault was carried out and had nothing to hit."""
    _work(typed, START)
    for line, needs_new in lines:
        before = _shape(typed)
        assert before[0]
        status, printed = typed(line)
        assert not _NO_SENTENCE.search(printed), (line, printed)
        if re.search(r"^error", printed, re.IGNORECASE | re.MULTILINE):
            assert status, (line, printed)
            assert _shape(typed) == before, (line, printed)
        else:
            assert status in (0, 2), (line, printed)
            _work(typed, START if needs_new else ["time step 100ms"])
