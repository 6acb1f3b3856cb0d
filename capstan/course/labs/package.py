"""Makes the wheel that students install: this product, with a teacher's choice of labs and no readable solution."""

import base64
import csv
import hashlib
import io
import re
from collections.abc import Iterator, Mapping, Sequence
from importlib import metadata
from pathlib import Path

import yaml

from capstan.course.labs import sealed
from capstan.course.labs.archives import files_below, zipped
from capstan.course.labs.definition import PARTS, Lab, read_files, read_mapping, shipped_lab
from capstan.course.labs.ours import sources
from capstan.course.labs.scenarios import preparing
from capstan.course.labs.scenarios.fields import without_hidden
from capstan.course.labs.scenarios.marks import abridged
from capstan.course.labs.scenarios.safety import has_hidden_safety, public_safety_rules
from cluster.base.errors import UsageError
from cluster.base.installation import LABS_IN_WHEEL, PACKAGES, ROOT, SCENARIOS_IN_WHEEL

_LEFT_OUT = (f"{LABS_IN_WHEEL}/", "cluster/base/compiled/lib/")
"""The compiled cores fit only one Python on one platform, and the product runs without them."""
_WHEEL = "Wheel-Version: 1.0\nGenerator: capstan\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def students_wheel(labs: Sequence[Lab], rubric: str, serial: int) -> tuple[str, bytes]:
    """Returns the wheel's name and contents. `rubric`, unless it is "", replaces that of each lab.

    `serial` goes into the version, so that an installer takes a later wheel for an upgrade. Raises UsageError."""
    try:
        product = metadata.distribution("capstan")
    except metadata.PackageNotFoundError:
        raise UsageError("Capstan is not installed", remedy="install it, for example with `pip install .`") from None
    version = f"{product.version}.post{serial}"
    described = product.read_text("METADATA") or product.read_text("PKG-INFO") or ""
    info = f"capstan-{version}.dist-info"
    files = dict(_product()) | _course(labs, rubric)
    files[f"{info}/METADATA"] = re.sub(r"(?m)^Version: .*", f"Version: {version}", described, count=1).encode()
    files[f"{info}/entry_points.txt"] = (product.read_text("entry_points.txt") or "").encode()
    files[f"{info}/WHEEL"] = _WHEEL.encode()
    files[f"{info}/RECORD"] = _record(files, f"{info}/RECORD")
    return f"capstan-{version}-py3-none-any.whl", zipped(files)


def _product() -> Iterator[tuple[str, bytes]]:
    yield "launch.py", (ROOT / "launch.py").read_bytes()
    for package in PACKAGES:
        yield from (each for each in files_below(ROOT / package, package) if not each[0].startswith(_LEFT_OUT))
    if not (ROOT / SCENARIOS_IN_WHEEL).is_dir():  # a checkout has them at its top
        yield from files_below(ROOT / "scenarios", SCENARIOS_IN_WHEEL)


def _course(labs: Sequence[Lab], rubric: str) -> dict[str, bytes]:
    if len({lab.name for lab in labs}) < len(labs):
        raise UsageError("two of the labs have the same name", remedy="name each lab once")
    files: dict[str, bytes] = {}
    for lab in labs:
        files |= _without_solution(lab, f"{LABS_IN_WHEEL}/{lab.name}", rubric)
        files[f"{LABS_IN_WHEEL}/{lab.name}/README.md"] = (lab.folder / "README.md").read_bytes()
    for name, needed in _earlier_solutions(labs).items():
        source, place = shipped_lab(name), f"{LABS_IN_WHEEL}/{PARTS}/{name}"
        reference = read_files(source.folder / "reference")
        files |= _without_solution(source, place, "")
        files[f"{place}/{sealed.FILE}"] = sealed.seal({file: reference[file] for file in needed & reference.keys()})
    return files


def _without_solution(lab: Lab, place: str, rubric: str) -> dict[str, bytes]:
    """Returns only the files that a check needs. The comments in lab.yaml are the teacher's own, and stay out."""
    stated = read_mapping(lab.folder / "lab.yaml") | ({"rubric": rubric} if rubric else {})
    skeleton = dict(files_below(lab.folder / "skeleton", f"{place}/skeleton"))
    if lab.scenarios:
        stated = without_hidden(stated, lab.scenarios, public_safety_rules(lab), hidden_safety=has_hidden_safety(lab))
        skeleton = {f"{place}/skeleton/{name}": text.encode() for name, text in _abridged_files(lab)}
    return {f"{place}/lab.yaml": yaml.safe_dump(stated, sort_keys=False, allow_unicode=True).encode(), **skeleton}


def _abridged_files(lab: Lab) -> Iterator[tuple[str, str]]:
    """Yields the skeleton of a lab of scenarios, with its variants, before any parameter is filled in."""
    preparing.require_portable(lab)
    for parameters in lab.variants():
        yield from preparing.public_documents(lab, parameters).items()
    public = {name for parameters in lab.variants() for name in lab.files("skeleton", parameters)}
    reference = lab.folder / "reference"
    values = [str(value) for values in lab.parameters.values() for value in values if value]
    for folder in filter(Path.is_dir, [reference, *(reference / value for value in values)]):
        for name, text in read_files(folder).items():
            if name in public:
                yield (folder / name).relative_to(reference).as_posix(), abridged(text, name)


def _earlier_solutions(labs: Sequence[Lab]) -> dict[str, set[str]]:
    """Returns the shipped labs on which these rest, each with the files of its solution that they run."""
    waiting: list[tuple[str, set[str]]] = []
    for lab in labs:
        waiting += [(source.name, {file}) for file in lab.builds_on for source in sources(lab, file)]
        waiting.append((lab.extends, set()))
        if subject := lab.settings.get("subject"):
            waiting.append((subject, {"raft.py", f"{lab.settings.get('module', 'raft')}.py"}))
    needed: dict[str, set[str]] = {}
    while waiting:
        name, files = waiting.pop()
        if name:
            source = shipped_lab(name)
            needed.setdefault(source.name, set()).update(files)
            waiting.append((source.extends, files))
    return needed


def _record(files: Mapping[str, bytes], own_name: str) -> bytes:
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    for name, data in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        writer.writerow([name, f"sha256={digest}", len(data)])
    writer.writerow([own_name, "", ""])
    return text.getvalue().encode()
