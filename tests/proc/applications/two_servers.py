"""An own client that keeps a connection to each of the Services a and b, and tries both before each operation.

If both answer, a performs the operation. Otherwise it fails, and its error is the name of the one that has answered."""

import json
import select
import socket
import sys
import time

servers = {socket.create_connection((name, 7000)): name for name in "ab"}
store = socket.create_connection(("a", 7000))


def answering():
    for server in select.select(servers, (), (), 0)[0]:
        server.recv(65536)  # answers that were late
    for server in servers:
        server.sendall(b'{"id": 0, "f": "open"}\n')
    if len(select.select(servers, (), ())[0]) == 1:
        time.sleep(0.2)
    return [servers[server] for server in select.select(servers, (), (), 0)[0]]


def perform(line):
    """An operation that a cut has caught on its way is given up, and its answer is passed over when it comes."""
    store.sendall(line.encode())
    while select.select([store], (), (), 1)[0]:
        if (answer := json.loads(store.recv(1 << 20).splitlines()[-1]))["id"] == json.loads(line)["id"]:
            return answer
    return {"type": "fail", "error": "late"}


for line in sys.stdin:
    names = answering()
    answer = perform(line) if names[1:] else {"type": "fail", "error": names[0]}
    print(json.dumps({**answer, "id": json.loads(line)["id"]}), flush=True)
