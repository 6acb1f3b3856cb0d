"""The program of the image kube-dns (nodes/addons/dns).

DNS_UPSTREAM: IP[:PORT],... of servers for names outside of the cluster. DNS_LOG=1 prints each query.
"""

import asyncio
import os
import socket

from cluster.base.errors import UsageError
from cluster.config.addresses import DNS_PORT, name_servers
from nodes.network.ports import local_port
from nodes.runtime.programs.listen_address import pod_ip


def main(argv: list[str]) -> int:
    if argv[1:]:
        print("kube-dns (capstan's own) takes no arguments; remove the container's args")
        return 2
    try:
        upstreams = name_servers(os.environ.get("DNS_UPSTREAM", ""), "DNS_UPSTREAM")
    except UsageError as error:
        print(error)
        return 2
    address = pod_ip(), local_port(DNS_PORT)
    with socket.socket(type=socket.SOCK_DGRAM) as udp, socket.create_server(address) as tcp:
        udp.bind(address)
        print(f"kube-dns (capstan's own) listens on {pod_ip()}:{DNS_PORT}")
        if not upstreams:
            print("names outside of the cluster are refused; `up --dns-upstream` names a server for them")
        # Imported only now: the fork server waits for this module's import, and queries can wait in the sockets.
        from nodes.addons.dns.server import run

        asyncio.run(run(udp, tcp, upstreams, log=os.environ.get("DNS_LOG") == "1"))
    return 0
