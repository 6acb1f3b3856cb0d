"""Programs for the tests of isolation, which run from their text in a pod, a network namespace or another account."""

MARK = "quince-7731"
SERVERS = f"""
import itertools, json, threading
from socket import *

def answer(sock):
    while True:
        try:
            if sock.type == SOCK_DGRAM:
                asked, client = sock.recvfrom(999)
                print("asked", asked, flush=True)
                sock.sendto(b"{MARK}", client)
            else:
                with sock.accept()[0] as client:
                    print("asked", client.recv(999), flush=True)
                    client.send(b"{MARK}", MSG_NOSIGNAL)
        except OSError:
            pass

def serve(family, kind, address, protocol=0, only=False, shared=False):
    try:
        sock = socket(family, kind, protocol)
        if family == AF_INET6:
            sock.setsockopt(IPPROTO_IPV6, IPV6_V6ONLY, only)
        sock.setsockopt(SOL_SOCKET, SO_REUSEADDR, kind == SOCK_STREAM)
        if shared:
            sock.setsockopt(SOL_SOCKET, SO_REUSEPORT, 1)
        if address:
            sock.bind(address)
        elif kind == SOCK_DGRAM:
            sock.sendto(b"", ("127.0.0.1", 9))
    except OSError:
        assert family == AF_INET6 or protocol, "only these may be lacking"
        return
    if kind == SOCK_STREAM:
        sock.listen()
    threading.Thread(target=answer, args=[sock]).start()

ports = itertools.count(17001)
for kind in (SOCK_STREAM, SOCK_DGRAM):
    serve(AF_INET, kind, ("0.0.0.0", 17000))
    for ip, only in (("0.0.0.0", 0), ("127.0.0.1", 0), ("127.0.0.9", 0), ("::", 0), ("::", 1), ("::1", 0)):
        family, port = AF_INET6 if ":" in ip else AF_INET, next(ports)
        for address in ((ip, next(ports)), (ip, 0), None):
            serve(family, kind, address, only=only)
        for twice in "ab":
            serve(family, kind, (ip, port), only=only, shared=True)
    serve(AF_UNIX, kind, "\\0marked-pod")
serve(AF_INET, SOCK_STREAM, ("0.0.0.0", next(ports)), protocol=262)
print("serving", flush=True)
"""
"""Has a socket of each kind, and answers all with the mark."""
LISTER = r"""
import json, psutil, socket, sys

if sys.argv[1]:
    working = [each for each in psutil.process_iter(["cwd"]) if each.info["cwd"] == sys.argv[1]]
    processes = {each for first in working for each in (first, *first.children(recursive=True))}
    sockets = [(each, process.name()) for process in processes for each in process.net_connections("all")]
else:
    sockets = [(each, "") for each in psutil.net_connections("all")]
found = {}
for each, program in sorted(sockets, key=lambda pair: pair[1] == "python3"):
    if each.family == socket.AF_UNIX and each.laddr and not each.laddr.startswith("/proc/self/"):
        found[each.type, each.laddr.replace("@", "\0", 1), 0] = program
    elif each.family != socket.AF_UNIX and each.laddr and not each.raddr and each.laddr.port:
        ip = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(each.laddr.ip, each.laddr.ip).removeprefix("::ffff:")
        found[each.type, ip, each.laddr.port] = program
print(json.dumps([[*each, name] for each, name in found.items()]))
"""
"""Prints the type, the address, the port and the program of each socket that takes new clients in its own network
namespace. Its argument is the folder of their cluster, or "" in a namespace that holds nothing else."""
CLIENT = r"""
import json, select, sys, time
from socket import *

HTTP = sys.argv[1].encode() + b" / HTTP/1.0\r\n\r\n"
DNS = b"\0\1\1\0\0\1\0\0\0\0\0\0\12kubernetes\7default\3svc\7cluster\5local\0\0\1\0\1"
asked, answers = {}, {}
for kind, address, port, _ in json.load(open("sockets.json")):
    sock = socket(AF_UNIX if not port else AF_INET6 if ":" in address else AF_INET, kind)
    sock.settimeout(30)
    try:
        if not port and kind == SOCK_DGRAM:
            sock.bind("")
        sock.connect((address, port) if port else address)
        is_dns = port % 20000 == 53
        sock.send(HTTP if not is_dns else DNS if kind == SOCK_DGRAM else len(DNS).to_bytes(2, "big") + DNS)
        asked[sock] = f"{kind} {address} {port}"
    except OSError:
        pass
end, enough = time.monotonic() + float(sys.argv[2]), set(sys.argv[3:])
while asked and not (enough and enough <= set(answers)) and time.monotonic() < end:
    for sock in select.select(list(asked), [], [], 0.1)[0]:
        name = asked.pop(sock)
        try:
            answers[name] = sock.recv(9999).decode("latin-1")
        except OSError:
            pass
print(json.dumps({name: text for name, text in answers.items() if text}))
"""
"""Asks each socket of `sockets.json`, and prints the answers. Its arguments are the word that it sends, the seconds for
which it waits, and the sockets after whose answers it waits no longer."""
