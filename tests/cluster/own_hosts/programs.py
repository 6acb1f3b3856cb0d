"""Writes a user's file and its scenario into a folder, and runs them."""

import textwrap

import yaml

import capstan
from capstan.history.own_hosts import decisions_in

HEADER = "import asyncio\nimport capstan\n"
"""The first line of a test's own code is line 3."""


MARKUP = "<img src=x onerror=alert(1)>'\"`b`</script>"
DETECTOR = f"""
    async def ask(host):
        while True:
            for peer in host.peers:
                try:
                    await host.call(peer, "ping", timeout=0.2)
                except TimeoutError:
                    host.decide("suspect", {MARKUP!r}, because=host.silence(peer, 0.2), peer=peer)
            await asyncio.sleep(0.1)

    async def answer(host):
        while True:
            (await host.receive("ping")).reply()

    async def run(host):
        await asyncio.gather(ask(host), answer(host))
"""
"""Hosts that suspect a peer which does not answer, about a subject that looks like HTML."""


def write(folder, code, name="node.py"):
    (folder / name).write_text(HEADER + textwrap.dedent(code).lstrip("\n"))


def scenario(folder, *, add=None, cluster=None, **sections):
    cluster = {"only": "hosts"} if cluster is None else cluster
    if cluster.get("only") != "hosts":
        cluster = {"profile": "fast", **cluster}
    document = {
        "capstan": 1,
        "cluster": {**cluster, "add": add or {"node": {"run": "node.py:run", "count": 3}}},
        "duration": "2s",
        "settle": "0.2s",
        "checks": [{"own": {"run": "check.py:judge"}}],
        **sections,
    }
    if not (folder / "check.py").exists():
        (folder / "check.py").write_text("def judge(run):\n    return {'verdict': 'ok', 'reason': 'anything goes'}\n")
    (folder / "test.yaml").write_text(yaml.safe_dump(document))
    return folder / "test.yaml"


def run(folder, code, *, world="sim", seed=0, out=None, **sections):
    write(folder, code)
    return capstan.run(scenario(folder, **sections), world=world, seed=seed, out=out)


def decided(result, rule):
    return [each for each in decisions_in(result.run) if each.rule == rule]
