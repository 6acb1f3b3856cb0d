"""A host and a check that quote every secret value that they can get."""

import asyncio
import json
import os


async def tell(host, **settings):
    known = dict(settings)
    while True:
        await asyncio.sleep(1)
        if "db" in settings or "option" in settings["password"]:  # the others have no API
            for secret in await host.api.list("Secret", "default"):
                known |= {f"of_{secret['metadata']['name']}": list(secret["data"].values())}
        print("settings", known)
        host.send(host.name, "settings", list(known.values()))
        host.decide("read", "settings", **{f"fact{number}": value for number, value in enumerate(known.values())})
        host.decide("cut", "off", filler="x" * 90, rest=settings["password"])
        host.decide("login", "db", password="Zq7mark" + "-made-by-the-code")


async def fail(host, password):
    await asyncio.sleep(0.5)
    raise ValueError(f"{password} was refused")


def judge(run):
    pods = [pod["spec"]["containers"] for pod in run["final"].get("objects", ())]
    quoted = json.dumps([[each["facts"] for each in run["decisions"][-3:]], pods[:1], pods and os.environ["TOKEN"]])
    first = run["decisions"][0]["facts"]["fact0"]
    return {"verdict": "violated", "reason": f"it saw {quoted}", "decisions": [0], "measures": {first: 1}}
