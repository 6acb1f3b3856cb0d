"""A client that reads and writes keys of Redis through a plain socket."""

import json
import os
import socket
import sys

for line in sys.stdin:
    request = json.loads(line)
    answer = {"id": request["id"], "type": "ok"}
    words = {"open": "PING", "read": "GET {key}", "write": "SET {key} {value}"}[request["f"]].format(**request)
    sent = False
    try:
        with socket.create_connection((os.environ["HOST"], 6379)) as server, server.makefile() as replies:
            sent = True
            server.sendall(f"{words}\r\n".encode())
            reply = replies.readline().strip()
            if reply[0] == "-":
                answer |= {"type": "fail", "error": reply}
            elif request["f"] == "read":
                answer["value"] = None if reply == "$-1" else int(replies.readline())
    except (OSError, IndexError) as error:
        answer |= {"type": "unknown" if sent else "fail", "error": str(error)}
    print(json.dumps(answer), flush=True)
