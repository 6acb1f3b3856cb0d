"""A small lab of scenarios, whose runs take hundredths of a second. One register has to outlast crashes."""

from pathlib import Path

from tests.capstan.course.labs.folders import write

SECRET = "zebra"
"""This word is in everything that no student may get."""
SERVER = """\
import asyncio

LIMIT = 0


async def run(host):
    # BEGIN SOLUTION
    import zebra_disk

    values = zebra_disk.load(host)
    while True:
        host.show(keys=len(values))
        message = await host.receive("read", "write", "cas")
        key, value = message.body["key"], message.body.get("value")
        result = values.get(key)
        if message.kind == "cas":
            result, value = result == value[0], value[1]
        if message.kind == "write" or result is True:
            values[key] = value
            await zebra_disk.save(host, values)
        host.send("auditor-0", "served")
        message.reply({"type": "ok", "value": None if message.kind == "write" else result})
    # END SOLUTION


async def auditor(host):
    while True:
        message = await host.receive()
        host.decide("served", message.sender)
"""
DISK = """\
import json


def load(host):
    return json.loads(host.disk.read("values") or "{}")


async def save(host, values):
    await host.disk.replace("values", json.dumps(values).encode())
"""
CHECKS = '''\
def few_keys(states):
    """A server keeps at most two keys."""
    assert all(state["keys"] <= 2 for state in states.values()), "too many keys"


def audited(run):
    """The auditor hears of each answer."""
    heard = sum(each["rule"] == "served" for each in run["decisions"])
    answered = sum(not each["final"] for each in run["history"])
    verdict = "ok" if heard >= answered - 3 else "violated"
    return {"verdict": verdict, "reason": f"{heard} heard", "measures": {"n": heard}}
'''
HIDDEN_CHECK = (
    'def zebra(run):\n    return {"verdict": "ok" if run["final"]["reads"] else "violated", "reason": "zebra"}\n'
)
CLUSTER = """\
capstan: 1
title: A register
cluster: {only: hosts, add: {server: server.py:run, auditor: server.py:auditor}}
workload: {type: register, client: {hosts: server, within: 1s}}
settle: 0.3s
"""
SCENARIOS = {
    "calm.yaml": CLUSTER
    + """\
duration: 1s
checks:
- linearizable
- own: {run: checks.py:audited}
- invariant: {run: checks.py:few_keys, hosts: server}
- messages: {from: server, to: auditor, per: operation, atMost: 1.5}
""",
    "crashes.yaml": f"{CLUSTER}nemesis: {{hosts: [server], themes: [crashes], for: 2s}}\nchecks: [linearizable]\n",
    "zebra.yaml": CLUSTER
    + """\
timeline: [{at: 1s, restart: server-0}, {call: server-0, kind: zebra, reply: false}]
duration: 2s
checks: [linearizable, {own: {run: zebra_check.py:zebra}}]
""",
}
DEFINITION = """\
format: 2
title: A register
given: [auditor]
public: 3
hidden: 4
requires: calm/linearizable
trials:
- scenario: calm.yaml
  points: {linearizable: 10, audited: 10, few_keys: 10, messages: 10}
- scenario: crashes.yaml
  points: {linearizable: {points: 40, safety: true}}
  search: 20
- scenario: zebra.yaml  # zebra
  points: {linearizable: 10, zebra: 10}
  hidden: true
"""
REFERENCE = {
    "server.py": SERVER,
    "zebra_disk.py": DISK,
    "checks.py": CHECKS,
    "zebra_check.py": HIDDEN_CHECK,
} | SCENARIOS


def write_lab():
    write({"mine/lab.yaml": DEFINITION, "mine/README.md": "# A register\n"})
    write({f"mine/reference/{name}": text for name, text in REFERENCE.items()})


def hand_in(lab, student, *changes):
    """Starts the lab in a folder with the student's name, and puts the changed reference there."""
    lab(f"start mine {student} --student {student}")
    text = SERVER
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    Path(student, "server.py").write_text(text.replace("zebra_disk", "disk"))
    Path(student, "disk.py").write_text(DISK)


def doing(code):
    """Returns the change by which a server runs this line before it serves."""
    return "    while True:\n        host.show", f"    {code}\n    while True:\n        host.show"


FORGETS = ("zebra_disk.load(host)", "{}")
