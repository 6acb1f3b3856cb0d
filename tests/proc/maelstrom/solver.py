"""A node for every workload: `solver.py WORKLOAD WAY`.

The state is one document. WAY says where it is kept: in a service (lin-kv is right), in `memory`, on `disk`, in `tmp`.
`gossip` sends a set to all others at intervals, `once` when it grows. `leader` passes requests to the first node.
"""

import copy
import itertools
import json
import os
import sys

workload, way = sys.argv[1:]
me, nodes, ids, waiting, due = "", [], itertools.count(1), {}, 0
file = {"disk": "state", "tmp": os.environ["TMPDIR"] + "/state"}.get(way)
memory = json.load(open(file)) if file and os.path.exists(file) else {}


def send(dest, **body):
    number = next(ids)
    print(json.dumps({"src": me, "dest": dest, "body": {"msg_id": number, **body}}), flush=True)
    return number


def apply(state, body):
    key = str(body.get("key"))
    match body:
        case {"type": "echo"}:
            return {"echo": body["echo"] if way == "lin-kv" else "what?"}
        case {"type": "generate"}:
            state["id"] = state.get("id", 1 << 70) + 1
            return {"id": state["id"]}
        case {"message": element} | {"element": element}:
            state["set"] = sorted({*state.get("set", ()), element})
        case {"delta": delta}:
            state["sum"] = state.get("sum", 0) + delta
        case {"type": "read" | "cas", "key": _} if key not in state:
            return {"type": "error", "code": 20}
        case {"type": "read", "key": _}:
            return {"value": state[key]}
        case {"type": "read"}:
            value = state.get("sum", 0) if "counter" in workload else state.get("set")
            return {"value": value, "messages": value}
        case {"from": old} if state[key] != old:
            return {"type": "error", "code": 22}
        case {"to": value} | {"value": value}:
            state[key] = value
        case {"txn": steps}:
            done = []
            for name, k, value in steps:
                if name != "r":
                    state[str(k)] = value if name == "w" else [*state.get(str(k), ()), value]
                done.append([name, k, state.get(str(k)) if name == "r" else value])
            return {"txn": done}
        case {"type": "send"}:
            log = state.setdefault(key, [])
            log.append([3 * len(log), body["msg"]])
            return {"offset": log[-1][0]}
        case {"type": "poll", "offsets": offsets}:
            return {"msgs": {k: [e for e in state.get(k, ()) if e[0] >= at][:5] for k, at in offsets.items()}}
        case {"type": "commit_offsets"}:
            state.setdefault("done", {}).update(body["offsets"])
        case {"type": "list_committed_offsets"}:
            return {"offsets": state.get("done")}
    return {}


def spread():
    for node in nodes:
        if node != me:
            send(node, type="gossip", set=memory.get("set", []))


def serve(source, body):
    global me, nodes, due
    answer = {}
    if body["type"] == "gossip":
        memory["set"] = sorted({*memory.get("set", ()), *body["set"]})
        return
    if body["type"] == "init":
        me, nodes, answer = body["node_id"], body["node_ids"], {"turns": "turns" in body}
        if "turns" not in body:
            yield send("lin-tso", type="ts")  # as nodes do that prepare a service before they answer
    elif body["type"] == "turn":
        if way == "gossip":
            if body["now"] >= due:
                due = body["now"] + 1
                spread()
            answer = {"wake": due - body["now"]}
    elif way.endswith("-kv"):
        while True:
            old = (yield send(way, type="read", key="state")).get("value", {})
            new = copy.deepcopy(old)
            answer = apply(new, body)
            cas = {"type": "cas", "key": "state", "from": old, "to": new, "create_if_not_exists": True}
            if new == old or (yield send(way, **cas))["type"] == "cas_ok":
                break
    else:
        answer = apply(memory, body)
        if way == "once" and body["type"] == "broadcast":
            spread()
        if file:
            with open(file, "w") as opened:
                json.dump(memory, opened)
    send(source, **{"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer})


for line in sys.stdin:
    message = json.loads(line)
    if way == "leader" and message["src"] != "c0" and me != nodes[0]:
        print(json.dumps({**message, "dest": nodes[0]}), flush=True)
        continue
    task = waiting.pop(message["body"].get("in_reply_to"), None)
    task, given = (task, message["body"]) if task else (serve(message["src"], message["body"]), None)
    try:
        waiting[task.send(given)] = task
    except StopIteration:
        pass
