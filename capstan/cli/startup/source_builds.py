"""Reads in pip's output which libraries it builds for want of a wheel, and knows what such a build needs."""

import re
import shutil
import sys

_SOURCE_ARCHIVE = re.compile(r"^ *(?:Downloading|Using cached|Processing) (?:.*/)?([\w.-]+?)-\d[\w.]*\.tar\.gz\b", re.M)
_FAILED_BUILD = re.compile(
    r"Failed building wheel for ([\w.-]+)"
    r"|Failed to build '([\w.-]+)' when getting requirements"
    r"|while generating package metadata\.\s+\S+> ([\w.-]+)$",
    re.M,
)
"""pip also fails "when installing build dependencies". That is left out, because its cause is the registry."""

_IS_MAC = sys.platform == "darwin"
_RE2 = "`brew install re2 pybind11`" if _IS_MAC else "Debian: libre2-dev and pybind11-dev"
_NEEDS = {
    "orjson": "Rust 1.95 or later (from rustup.rs)",
    "google-re2": f"RE2 and pybind11 ({_RE2})",
    "cryptography": "Rust (from rustup.rs) and OpenSSL's headers",
}
"""What each build needs beside a compiler for C and C++."""
_HEADERS = f"Python's headers (Debian: python{sys.version_info[0]}.{sys.version_info[1]}-dev)"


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
    """Returns what the user has to install for the library's build, and where to get it."""
    needs = _NEEDS.get(library, _HEADERS)
    if _IS_MAC:  # it has a program `cc` also without Xcode's tools
        return f"Xcode's tools (`xcode-select --install`), and {needs}"
    if shutil.which("cc") and shutil.which("c++"):
        return needs
    return f"a compiler for C and C++ (Debian: build-essential), and {needs}"


def _dashed(name: str) -> str:
    return name.replace("_", "-").lower()
