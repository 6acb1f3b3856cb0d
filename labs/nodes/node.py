#!/usr/bin/env python3
"""A node to start from: capstan lab run -w echo --bin node.py"""

import itertools
import json
import random
import sys

me, nodes, ids = "", [], itertools.count(1)


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": {"msg_id": next(ids), **body}}), flush=True)


def reply(request, **body):
    send(request["src"], in_reply_to=request["body"]["msg_id"], **body)


for line in sys.stdin:  # stdout is the network: log to stderr
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        me, nodes = body["node_id"], body["node_ids"]
        random.seed(body.get("seed"))
        # Leave out `turns` to use threads and the real clock.
        reply(message, type="init_ok", **({"turns": True} if body.get("turns") else {}))
    elif body["type"] == "turn":
        # Timers go here: body["now"] is the time, `wake` the seconds until the next turn at the latest.
        reply(message, type="turn_ok", wake=1.0)
    elif body["type"] == "echo":
        reply(message, type="echo_ok", echo=body["echo"])
    elif "in_reply_to" not in body:
        reply(message, type="error", code=10, text="not supported")
