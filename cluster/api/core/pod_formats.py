"""Checks the formats of strings in pods and volumes. Each function returns what is wrong, or None."""

import re
from collections.abc import Mapping

from cluster.api.schemas.scalars import Format, utf8_size
from cluster.api.validation import formats

_SEARCH_LABEL = r"_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
_SEARCH = re.compile(rf"{_SEARCH_LABEL}(\.{_SEARCH_LABEL})*")
_SYSCTL_PART = r"[a-z0-9]([-_a-z0-9]*[a-z0-9])?"
_SYSCTL = re.compile(rf"{_SYSCTL_PART}([./]{_SYSCTL_PART})*")
_ISCSI = re.compile(r"iqn\.\d{4}-\d\d\.[A-Za-z0-9.-]+:[^,;*&$|\s]+|eui.[A-Za-z0-9]{16}|naa.[A-Za-z0-9]{32}")
_HOST_PORT = re.compile(r"(\[[^\[\]]*]|[^:\[\]]*):[^:\[\]]*")
_URL_PATH = re.compile(r"[A-Za-z0-9/\-._~%!$&'()*+,;=:]+")
_REASON = re.compile(r"[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?")
_NETBIOS = re.compile(r'[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}')
_DNS_PART = r"[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?"
_WINDOWS_DOMAIN = re.compile(rf"{_DNS_PART}(\.{_DNS_PART})*")
_WINDOWS_USER = re.compile(r'[^"/\\:;|=,+*?<>@\[\]]{1,104}')


def without_backsteps(text: str) -> str | None:
    return "must not contain '..'" if ".." in text and ".." in text.split("/") else None


def relative_path(text: str) -> str | None:
    return "must be a relative path" if text.startswith("/") else without_backsteps(text)


def file_path(text: str) -> str | None:
    """Checks the name of a file in a volume. Names that begin with two dots are reserved for the kubelet."""
    return relative_path(text) or ("must not start with '..'" if text.startswith("..") else None)


def absolute_path(text: str) -> str | None:
    return None if text.startswith("/") else "must be an absolute path"


def as_prefix(text: str) -> str:
    """Returns a name that is valid if the prefix is. A prefix may end with a dash."""
    return text[:-2] + "a" if len(text) > 1 and text.endswith("-") else text


def prefixed_path(text: str) -> str | None:
    """Checks DOMAIN/PATH, the form of the names of controllers and signers."""
    domain, _, rest = text.partition("/")
    if formats.dns_subdomain(domain) or not _URL_PATH.fullmatch(rest):
        return 'must be a domain-prefixed path (such as "acme.io/foo")'
    return None


def _search_domain(text: str) -> str | None:
    name = text.removesuffix(".")
    if text == "." or (len(name) <= 253 and _SEARCH.fullmatch(name)):
        return None
    return "must be a domain of at most 253 lower case alphanumeric characters, '_', '-' or '.' (e.g. 'example.com')"


def _sysctl_name(text: str) -> str | None:
    if len(text) <= 253 and _SYSCTL.fullmatch(text):
        return None
    return "must have at most 253 characters, and lower case parts with '.' or '/' between them"


def _iscsi_name(text: str) -> str | None:
    return None if _ISCSI.fullmatch(text) else "must be valid format starting with iqn, eui, or naa"


def _host_port_list(text: str) -> str | None:
    if all(_HOST_PORT.fullmatch(each) for each in text.split(",")):
        return None
    return "must be a host:port pair or multiple pairs separated by commas"


def _flex_option(text: str) -> str | None:
    is_reserved = f".{text.partition('/')[0].lower()}".endswith((".kubernetes.io", ".k8s.io"))
    return "kubernetes.io and k8s.io namespaces are reserved" if is_reserved else None


def _credential_spec(text: str) -> str | None:
    return None if 0 < utf8_size(text) <= 64 * 1024 else "must have from 1 to 65536 bytes"


def _windows_user(text: str) -> str | None:
    domain, backslash, user = text.rpartition("\\")
    if any(letter < " " or letter == "\x7f" for letter in text):
        return "must not contain control characters"
    if backslash and (len(domain) > 255 or not (_NETBIOS.fullmatch(domain) or _WINDOWS_DOMAIN.fullmatch(domain))):
        return "the domain must be a NetBIOS name or a DNS name"
    if not _WINDOWS_USER.fullmatch(user) or not user.strip(". "):
        return 'the user must have 1 to 104 characters, not only dots and spaces, and none of "/\\:;|=,+*?<>@[]'
    return None


def _condition_reason(text: str) -> str | None:
    if len(text) <= 1024 and _REASON.fullmatch(text):
        return None
    return "must start with a letter and have at most 1024 alphanumeric characters or '_,:' (e.g. 'MyReason')"


FORMATS: Mapping[str, Format] = {
    "path-without-backsteps": without_backsteps,
    "relative-path": relative_path,
    "file-path": file_path,
    "absolute-path": absolute_path,
    "subdomain-prefix": lambda text: formats.dns_subdomain(as_prefix(text)),
    "prefixed-path": prefixed_path,
    "search-domain": _search_domain,
    "sysctl-name": _sysctl_name,
    "iscsi-name": _iscsi_name,
    "host-port-list": _host_port_list,
    "flex-option": _flex_option,
    "credential-spec": _credential_spec,
    "windows-user": _windows_user,
    "condition-reason": _condition_reason,
}
