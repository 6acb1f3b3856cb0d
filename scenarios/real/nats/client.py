"""Keeps sets in a stream with three replicas. An element is a message with the subject sets.KEY.ELEMENT."""

import asyncio
import contextlib
import json
import os
import sys

try:
    import nats
except ImportError:
    sys.exit(f"the client needs a library: {sys.executable} -m pip install nats-py")


async def perform(stream, f, key=None, value=None, **_):
    if f == "open":
        await stream.add_stream(name="sets", subjects=["sets.>", "fence"], num_replicas=3)
    elif f == "add":
        await stream.publish(f"sets.{key}.{value}")
    else:
        fence = await stream.publish("fence")
        state = (await stream.stream_info("sets", subjects_filter=f"sets.{key}.*")).state
        if state.last_seq < fence.seq:
            raise OSError("the answer came from a replica that is behind")
        return [int(subject.rpartition(".")[2]) for subject in state.subjects or ()]


async def main():
    server, connection = f"nats-{int(os.environ['CAPSTAN_CLIENT']) % 3}.nats", None
    timeout = float(os.environ["CAPSTAN_TIMEOUT"]) / 3
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        try:
            connection = connection or await asyncio.wait_for(nats.connect(server, allow_reconnect=False), timeout)
            answer = {"type": "ok", "value": await perform(connection.jetstream(timeout=timeout), **request)}
        except (OSError, nats.errors.Error) as error:
            answer = {"type": "unknown" if connection else "fail", "error": repr(error)}
            if connection:
                with contextlib.suppress(OSError):
                    await connection.close()
            connection = None
        print(json.dumps({"id": request["id"], **answer}), flush=True)


asyncio.run(main())
