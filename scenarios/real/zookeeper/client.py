"""Keeps registers in znodes. Each client stays with one server, and READS is `plain` or `fenced`."""

import json
import os
import sys

try:
    from kazoo.client import KazooClient
    from kazoo.exceptions import NodeExistsError
except ImportError:
    sys.exit(f"the client needs a library: {sys.executable} -m pip install kazoo")

server = f"zookeeper-{int(os.environ['CAPSTAN_CLIENT']) % 3}.zookeeper"
zookeeper = KazooClient(server, connection_retry={"max_tries": -1, "max_delay": 1})


def write(path, data):
    try:
        zookeeper.create(path, data)
    except NodeExistsError:
        zookeeper.set(path, data)


for line in sys.stdin:
    request = json.loads(line)
    answer, path = {"id": request["id"], "type": "ok"}, f"/{request.get('key')}"
    try:
        if request["f"] == "open":
            zookeeper.start(timeout=3)
            zookeeper.ensure_path("/fence")
        elif request["f"] == "write":
            write(path, b"%d" % request["value"])
        else:
            if os.environ["READS"] == "fenced":
                zookeeper.set("/fence", b"")  # sync() would not do, because it asks no quorum
            answer["value"] = int(zookeeper.get(path)[0]) if zookeeper.exists(path) else None
    except Exception as error:
        answer |= {"type": "unknown", "error": repr(error)}
    print(json.dumps(answer), flush=True)
