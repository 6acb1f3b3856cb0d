"""Explains a resolver's error in the output of a pod that does not ask kube-dns."""

import re
from collections.abc import Mapping

HINT = "this pod finds no Service by name: that needs `capstan up --dns` (after `down`) and dnsPolicy ClusterFirst"
_ERRORS = re.compile(
    rb"Could not resolve host|unable to resolve host address|Name or service not known|"
    rb"Temporary failure in name resolution|bad address '|no such host|getaddrinfo E(?:NOTFOUND|AI_AGAIN)"
)


class DnsHint:
    """For one stream of output that a person reads. `env`: the container's."""

    def __init__(self, env: Mapping[str, str]) -> None:
        self._due = "CAPSTAN_POD" in env and "CAPSTAN_NAMESERVER" not in env
        self._line = b""

    def add_to(self, data: bytes) -> bytes:
        """The data; once, with the hint after the line that has such an error."""
        if not self._due:
            return data
        text = self._line + data  # curl writes an error letter by letter
        self._line = text[-256:].rpartition(b"\n")[2]
        if not (found := _ERRORS.search(text)) or not (end := text.find(b"\n", found.end()) + 1):
            return data
        self._due = False
        newline = b"\r\n" if text[:end].endswith(b"\r\n") else b"\n"
        return text[len(text) - len(data) : end] + f"note: {HINT}".encode() + newline + text[end:]
