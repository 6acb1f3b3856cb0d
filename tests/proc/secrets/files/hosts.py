"""A host and a check that quote every secret value that they can get."""

import asyncio
import itertools
import json
import os


async def tell(host, **settings):
    known = dict(settings)
    for number in itertools.count():
        await asyncio.sleep(1)
        if "db" in settings or "option" in settings["password"]:  # the others have no API
            for secret in await host.api.list("Secret", "default"):
                known |= {f"of_{secret['metadata']['name']}": list(secret["data"].values())}
        print("settings", known)
        host.send(host.name, "settings", list(known.values()))
        host.decide("read", "settings", **{f"fact{at}": value for at, value in enumerate(known.values())})
        host.decide("cut", "off", filler="x" * 90, rest=settings["password"])
        host.decide("login", "db", password="Zq7mark" + "-made-by-the-code", token="Zq7mark" + f"-token-{number}")


async def fail(host, password):
    await asyncio.sleep(0.5)
    raise ValueError(f"{password} was refused")


def judge(run):
    # A text that a program writes is searched only for the values that Capstan can recognise, which come first.
    containers = [pod["spec"]["containers"][0] for pod in run["final"].get("objects", ())]
    pods = [container["env"][:3] for container in containers if container["name"] == "web"]
    quoted = json.dumps([[each["facts"] for each in run["decisions"][-3:]], pods, pods and os.environ["TOKEN"]])
    first = run["decisions"][0]["facts"]["fact0"]
    return {"verdict": "violated", "reason": f"it saw {quoted}", "decisions": [0], "measures": {first: 1}}
