"""Searches a folder for the values of Secrets, also where they are encoded or compressed."""

import base64
import re
import stat
import zlib

CANARY = "canary-"
"""Every secret value of the tests begins so."""
FORMS = (CANARY.encode(), base64.b64encode(CANARY.encode())[:8])
REPORTS = {"report.html", "comparison.html", "junit.xml", "chaostoolkit.json", "verdict.json", "run.json"}


def encoded(value):
    return base64.b64encode(value.encode()).decode()


def has_value(data):
    if isinstance(data, str):
        data = data.encode()
    return any(form in data for form in FORMS)


def content_of(file):
    data = file.read_bytes()
    if file.suffix == ".html":
        (packed,) = re.findall(rb'<script type="text/plain" id="data">([^<]*)</script>', data)
        data += zlib.decompress(base64.b64decode(packed))
    return data


def files_with_values(folder):
    """Returns the names of the files that hold a value. Each of them must be private, and none a report."""
    found = [file for file in folder.rglob("*") if file.is_file() and has_value(content_of(file))]
    assert [file for file in found if stat.S_IMODE(file.stat().st_mode) != 0o600 or file.name in REPORTS] == []
    return {file.name for file in found}
