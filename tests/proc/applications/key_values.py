"""A store of registers and lists in memory, which speaks the protocol of own clients on TCP port 7000."""

import json
import socketserver
import threading

DATA, LOCK = {}, threading.Lock()


def perform(f, key=None, value=None, id=0):
    if f == "txn":
        return [step(*each) for each in value]
    if f == "read":
        return DATA.get(key)
    if f == "write":
        DATA[key] = value
    if f == "cas" and DATA.get(key) == value[0]:
        DATA[key] = value[1]
        return True
    return False


def step(name, key, element):
    if name == "append":
        DATA.setdefault(key, []).append(element)
    return [name, key, element or list(DATA.get(key, ()))]


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            request = json.loads(line)
            with LOCK:
                answer = {"id": request["id"], "type": "ok", "value": perform(**request)}
            self.wfile.write(json.dumps(answer).encode() + b"\n")


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True


Server(("", 7000), Handler).serve_forever()
