"""Reads in pip's output which libraries it builds for want of a wheel, and knows what such a build needs."""

import re
import sys

_SOURCE_ARCHIVE = re.compile(r"^ *(?:Downloading|Using cached|Processing) (?:.*/)?([\w.-]+?)-\d[\w.]*\.tar\.gz\b", re.M)
_FAILED_BUILD = re.compile(
    r"Failed building wheel for ([\w.-]+)"
    r"|Failed to build '([\w.-]+)' when getting requirements"
    r"|while generating package metadata\.\s+\S+> ([\w.-]+)$",
    re.M,
)
"""pip also fails "when installing build dependencies". That is left out, because its cause is the registry."""

_VERSION = f"{sys.version_info[0]}.{sys.version_info[1]}"
_COMPILER = "`xcode-select --install`" if sys.platform == "darwin" else "Debian: build-essential"
_RE2 = "`brew install re2 pybind11`" if sys.platform == "darwin" else "Debian: libre2-dev and pybind11-dev"
_NEEDS = {
    "orjson": f"Rust 1.95 or later (from rustup.rs) and a C compiler ({_COMPILER})",
    "google-re2": f"a C++ compiler ({_COMPILER}), and RE2 with pybind11 ({_RE2})",
    "cryptography": f"Rust (from rustup.rs), a C compiler ({_COMPILER}) and OpenSSL's headers",
}
_USUAL_NEEDS = f"a C compiler ({_COMPILER}) and Python's headers (Debian: python{_VERSION}-dev)"


def built_libraries(output: str) -> list[str]:
    """Returns the libraries whose source pip has fetched so far."""
    return list(dict.fromkeys(map(_dashed, _SOURCE_ARCHIVE.findall(output))))


def failed_library(output: str) -> str | None:
    """Returns the library whose build has failed, or None if pip has failed for another reason."""
    for match in _FAILED_BUILD.finditer(output):
        library = _dashed(match[1] or match[2] or match[3])
        if library in built_libraries(output):
            return library
    return None


def build_needs(library: str) -> str:
    """Returns the tools that the library is built with, and where to get them."""
    return _NEEDS.get(library, _USUAL_NEEDS)


def _dashed(name: str) -> str:
    return name.replace("_", "-").lower()
