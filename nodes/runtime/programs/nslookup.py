"""The command nslookup [-type=TYPE] [-timeout=SECONDS] NAME [SERVER], with the pod's name server and search path."""

import argparse
import os
import re
import socket
import sys

from dns import flags, inet, rcode, rdatatype, reversename
from dns.exception import DNSException
from dns.message import Message, from_wire, make_query

from cluster.config.addresses import DNS_PORT
from nodes.network.ports import local_port

WORDS = {"CNAME": "canonical name", "PTR": "name", "SRV": "service", "TXT": "text"}


def main(argv: list[str]) -> int:
    parser = argparse.ArgumentParser("nslookup")
    parser.add_argument("-type", "-query", "-q", default="A")
    parser.add_argument("-timeout", type=float, default=5.0)
    parser.add_argument("name")
    parser.add_argument("server", nargs="?", default=os.environ.get("CAPSTAN_NAMESERVER", ""))
    given = parser.parse_args(argv[1:])
    if not inet.is_address(given.server):
        parser.error("the address of a SERVER is needed: this pod has none (see its dnsPolicy, and `up --dns`)")
    print(f"Server:\t\t{given.server}\nAddress:\t{given.server}#{DNS_PORT}\n")
    try:
        if inet.is_address(given.name):
            return _search(reversename.from_address(given.name).to_text(), "PTR", given.server, given.timeout)
        return _search(given.name, given.type, given.server, given.timeout)
    except OSError as error:
        print(f";; {error.strerror or error}; no servers could be reached")
    except (DNSException, ValueError) as error:
        print(f"nslookup: {error}", file=sys.stderr)
    return 1


def candidates(name: str, search: str, options: str) -> list[str]:
    """The names to try, in order (resolv.conf(5))."""
    if name.endswith("."):
        return [name]
    ndots = int([1, *re.findall(r"ndots:(\d+)", options)][-1])
    completed = [f"{name}.{domain}" for domain in search.split()]
    return [name, *completed] if name.count(".") >= ndots else [*completed, name]


def _search(name: str, type: str, server: str, timeout: float) -> int:
    codes = []
    for each in candidates(name, os.environ.get("CAPSTAN_DNS_SEARCH", ""), os.environ.get("CAPSTAN_DNS_OPTIONS", "")):
        response = _ask(make_query(each, type).to_wire(), server, timeout)
        for records in response.answer:
            owner, kind = records.name.to_text(omit_final_dot=True), rdatatype.to_text(records.rdtype)
            start = f"Name:\t{owner}\nAddress:" if kind in ("A", "AAAA") else f"{owner}\t{WORDS.get(kind, kind)} ="
            for record in records:
                print(start, record)
        if response.answer:
            return 0
        codes.append(response.rcode())
    print(f"** server can't find {name}: {rcode.to_text(min(codes)) if min(codes) else 'No answer'}")
    return 1


def _ask(query: bytes, server: str, timeout: float) -> Message:
    """On connected sockets, unlike dns.query: the answer may come from a port that stands for 53."""
    address = server, local_port(DNS_PORT) if re.match(r"127\.[1-9]", server) else DNS_PORT
    with socket.socket(inet.af_for_address(server), socket.SOCK_DGRAM) as sock:
        sock.settimeout(timeout)
        sock.connect(address)
        sock.send(query)
        response = from_wire(sock.recv(65_535))
    if not response.flags & flags.TC:
        return response
    with socket.create_connection(address, timeout) as sock, sock.makefile("rb") as stream:
        sock.sendall(len(query).to_bytes(2) + query)
        return from_wire(stream.read(int.from_bytes(stream.read(2))))
