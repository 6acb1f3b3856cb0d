"""Checks the formats of host names and addresses that several groups share. Each function returns what is wrong, or
None."""

import ipaddress
import re
from functools import lru_cache

from cluster.api.validation import formats


def family_of(address: str) -> str:
    """Returns the IP family of a valid address or range."""
    return "IPv6" if ":" in address else "IPv4"


@lru_cache(maxsize=16384)
def endpoint_ip(text: str) -> str | None:
    """An address that traffic is sent to. Kubernetes also refuses loopback, where all machines of this cluster are."""
    if wrong := formats.ip(text):
        return wrong
    address = ipaddress.ip_address(text)
    if address.is_unspecified:
        return f"may not be unspecified ({text})"
    if address.is_link_local:
        return "may not be in the link-local range (169.254.0.0/16, fe80::/10)"
    if is_link_local_multicast(address.packed):
        return "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)"
    return None


def is_link_local_multicast(packed: bytes) -> bool:
    return packed[:3] == b"\xe0\0\0" if len(packed) == 4 else packed[0] == 0xFF and packed[1] & 0xF == 2


def canonical(text: str) -> str:
    """Returns a valid address or range in its shortest form."""
    return str(ipaddress.ip_interface(text) if "/" in text else ipaddress.ip_address(text))


def canonical_ip(text: str) -> str | None:
    return formats.ip(text) or _is_canonical(text)


def canonical_cidr(text: str) -> str | None:
    return formats.cidr(text) or _is_canonical(text)


def _is_canonical(text: str) -> str | None:
    return None if canonical(text) == text else f'must be in canonical form ("{canonical(text)}")'


def host_name(text: str) -> str | None:
    """A DNS name that cannot be taken for an address."""
    return "must be a DNS name, not an IP address" if _is_dotted_address(text) else formats.dns_subdomain(text)


def _is_dotted_address(text: str) -> bool:
    """Returns whether the text is an address once its leading zeros are dropped. Such a text is no host name."""
    return not formats.ip(re.sub(r"\b0+(?=\d)", "", text))


def domain_name(text: str) -> str | None:
    """A DNS name of at least two labels, which may end with a dot."""
    labels = text.removesuffix(".").split(".")
    wrong = formats.dns_subdomain(".".join(labels)) or next(filter(None, map(formats.dns_label, labels)), None)
    return wrong or (None if len(labels) > 1 else "should be a domain with at least two segments separated by dots")


def one_for_each_family(values: list[str]) -> str | None:
    if len(values) > 1 and (len(values) > 2 or len(set(map(family_of, values))) < 2):
        return "may specify no more than one value for each IP family"
    return None
