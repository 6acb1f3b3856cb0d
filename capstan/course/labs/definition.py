"""A lab as its folder defines it: lab.yaml, README.md, skeleton/, reference/ and wrong.yaml."""

import io
import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from random import Random
from string import Template
from typing import Any

from capstan.course.labs import sealed
from capstan.course.labs.mappings import build, parse_mapping
from capstan.course.labs.rubrics import RUBRICS, SAFETY
from capstan.course.labs.scenarios import fields as scenario_fields
from capstan.course.labs.scenarios import handed_out
from capstan.course.labs.scenarios.fields import ScenarioTrials
from cluster.base.documents import encoding, reader
from cluster.base.errors import UsageError
from cluster.base.files.formats import FIELD, check_format
from cluster.base.files.inputs import Inputs
from cluster.base.installation import LABS_IN_WHEEL, shipped
from cluster.base.program import program

COURSE = shipped(LABS_IN_WHEEL, "labs")
"""The folder of the shipped labs: `labs/` in a checkout, and a copy of it in an installed package."""
PARTS = "parts"
"""The folder of a students' package that has what its labs need of earlier ones."""
FORMAT = 1
"""The version of the form of a lab's folder. `Lab.version` is the teacher's number for its content."""
OTHER_RULES = "other-rules"
"""The check for all rules that have none of their own."""
MAX_FILES, MAX_BYTES = 50, 256 << 10
_COST_OF_A_SCENARIO = 5
_RUNS_IN_CHECK = 75
"""A student waits for `lab check`, and so many runs of a search with clients take about 20 s."""


@dataclass(frozen=True, slots=True)
class Check:
    """`share`: of the seeds in which the rule must hold for full points, with fewer points below; 0: all or nothing.
    `hidden`: only `grade` judges it."""

    points: int
    share: float = 0.0
    hidden: bool = False


@dataclass(frozen=True, slots=True)
class WrongSolution:
    """The reference with the texts in `replace` replaced. It must lose points at `check`, in words that match the
    regular expression `says`. With `search`, the lab's search must find it, and no seed is played."""

    check: str
    says: str
    replace: dict[str, str]
    search: bool = False


@dataclass(slots=True)
class Kept:
    """What has been read from a lab's folder. Its copies share it, so a whole class is graded by the same files."""

    parts: dict[str, dict[str, dict[str, str]]] = field(default_factory=dict)
    """The files of "skeleton" and "reference" by their variant, which is "" for the common ones."""
    inputs: Inputs = field(default_factory=Inputs)
    """The files that the scenarios of its trials name."""


@dataclass(frozen=True)
class Lab:
    """docs/reference/labs.md explains the fields."""

    folder: Path
    title: str
    trials: list[str]
    checks: dict[str, Check]
    requires: str
    version: int = 1
    hours: int = 4
    public: int = 50
    hidden: int = 200
    extends: str = ""
    imports: list[str] = field(default_factory=list)
    settings: dict[str, Any] = field(default_factory=dict)
    parameters: dict[str, list[Any]] = field(default_factory=dict)
    questions: dict[str, str] = field(default_factory=dict)
    builds_on: dict[str, str] = field(default_factory=dict)
    search: str = ""
    effort: int = 1
    rubric: str = SAFETY
    scenarios: ScenarioTrials | None = None
    """The trials, if they are scenarios."""
    kept: Kept = field(default_factory=Kept, compare=False, repr=False)

    @property
    def hidden_points(self) -> int:
        """The points of the hidden trials, if the trials are scenarios."""
        if self.scenarios is None:
            return 0
        return self.scenarios.hidden_points + sum(check.points for check in self.checks.values() if check.hidden)

    @property
    def cost(self) -> int:
        """The CPU that a solution may use for one seed, as a multiple of what the simplest labs allow."""
        return self.effort * (_COST_OF_A_SCENARIO * len(self.trials) if self.scenarios else 1)

    @property
    def search_cost(self) -> float:
        """The same for the search. A hundred runs count as one, and so does the shrinking of each trial's findings."""
        if self.scenarios is None:
            return 1 if self.search else 0
        return self.effort * sum(1 + trial.search / 20 for trial in self.scenarios.trials.values())

    @property
    def search_in_check(self) -> float:
        """How far `lab check` searches by default, as a share of what `lab grade` does."""
        longest = max(trial.search for trial in self.scenarios.public()) if self.scenarios else 0
        return _RUNS_IN_CHECK / longest if longest > _RUNS_IN_CHECK else 1

    @property
    def name(self) -> str:
        return self.folder.name

    @property
    def address(self) -> str:
        """By which `find_lab` finds it."""
        return self.name if self.folder.parent == COURSE else str(self.folder)

    @property
    def has_reference(self) -> bool:
        """Whether its solution can be read, which it cannot in a students' package."""
        has_read_it = self.scenarios is not None and "reference" in self.kept.parts
        return has_read_it or (self.folder / "reference").is_dir()

    @cached_property
    def wrong(self) -> dict[str, WrongSolution]:
        file = self.folder / "wrong.yaml"
        if self.scenarios and not file.exists():
            return {}
        return {name: build(WrongSolution, data, f"{file}: {name}") for name, data in read_mapping(file).items()}

    def parameters_of(self, student: str) -> dict[str, Any]:
        """A parameter of one name is the same in all labs, so that a student can build on an earlier solution."""
        drawn = {name: Random(f"{student}/{name}").choice(choices) for name, choices in self.parameters.items()}
        return {**self.settings, **drawn}

    def variants(self) -> list[dict[str, Any]]:
        """Returns sets of parameters among which each parameter takes each of its values."""
        first = self.parameters_of("")
        return [first, *(first | {name: value} for name, values in self.parameters.items() for value in values)]

    def files(self, part: str, parameters: Mapping[str, Any]) -> dict[str, str]:
        """Of "skeleton" or "reference", with the parameters as the values of the constants of their names."""
        if self.scenarios is None:
            return self._stored(part, parameters)
        if (key := (part, repr(parameters))) not in self._of_scenarios:  # each run asks for them
            files = self._stored("reference" if self.has_reference else part, parameters)
            files |= {
                name: Template(files[name]).safe_substitute(parameters) for name in files if name.endswith(".yaml")
            }
            is_abridged = part == "skeleton" and self.has_reference
            self._of_scenarios[key] = handed_out.skeleton_of(files, self.scenarios) if is_abridged else files
        return dict(self._of_scenarios[key])

    @cached_property
    def _of_scenarios(self) -> dict[tuple[str, str], dict[str, str]]:
        return {}

    def written(self, parameters: Mapping[str, Any]) -> list[str]:
        """Returns the files of the skeleton that a student has to write. The others are given."""
        skeleton = self.files("skeleton", parameters)
        if self.scenarios is None:
            return list(skeleton)
        entries = handed_out.entry_points(skeleton, self.scenarios, self.scenarios.public())
        return list(dict.fromkeys(file for file, _ in entries))

    def _stored(self, part: str, parameters: Mapping[str, Any]) -> dict[str, str]:
        files = self._base.files(part, parameters) if self._base else {}
        if part not in self.kept.parts:
            self.kept.parts[part] = self._read_part(part)
        for variant in ("", *(str(value) for name, value in parameters.items() if name in self.parameters and value)):
            files |= self.kept.parts[part].get(variant, {})
        return {file: with_constants(text, parameters) for file, text in files.items()}

    def _read_part(self, part: str) -> dict[str, dict[str, str]]:
        """Reads all variants at once, since only the last student of a class may have one of them."""
        folder = self.folder / part
        is_sealed = part == "reference" and (self.folder / sealed.FILE).is_file()
        found = {"": sealed.unseal(self.folder / sealed.FILE) if is_sealed else read_files(folder)}
        variants = {str(value) for choices in self.parameters.values() for value in choices if value}
        found |= {name: read_files(folder / name) for name in variants if (folder / name).is_dir()}
        for name in found[""] if self.scenarios else ():
            if name.endswith(".yaml"):  # a parameter may choose it as a manifest
                self.kept.inputs.document(folder / name, MAX_BYTES)
        return found

    @cached_property
    def _base(self) -> Lab | None:
        return earlier_lab(self.extends) if self.extends else None


def with_constants(text: str, parameters: Mapping[str, Any]) -> str:
    for name, value in parameters.items():
        constant = f"{name.upper()} = {json.dumps(value) if isinstance(value, str) else value}"
        text = constant.join(re.split(rf"(?m)^{re.escape(name.upper())} = .*", text))
    return text


def edited(files: Mapping[str, str], replace: Mapping[str, str], place: str) -> dict[str, str]:
    result = dict(files)
    for old, new in replace.items():
        if (found := sum(text.count(old) for text in result.values())) != 1:
            where = " and ".join(file for file, text in result.items() if old in text)
            remedy = f"it must be there once; it is in {where}" if where else "it must be there once"
            raise UsageError(f"{old!r} is {found} times in the reference", place=place, remedy=remedy)
        result = {file: text.replace(old, str(new)) for file, text in result.items()}
    return result


def read_files(folder: Path) -> dict[str, str]:
    """The Python and YAML files in it. Links are left out: they could name the reference, or another's solution."""
    if not folder.is_dir():
        raise UsageError("no such folder", place=str(folder))
    paths = [p for p in sorted(folder.glob("[!.]*")) if is_source(p.name) and p.is_file() and not p.is_symlink()]
    require_small([path.stat().st_size for path in paths], str(folder))
    return {path.name: source_text(path.read_bytes(), str(path)) for path in paths}


def is_source(name: str) -> bool:
    return name.endswith((".py", ".yaml")) and name.isprintable()


def require_small(sizes: Sequence[int], place: str) -> None:
    if len(sizes) > MAX_FILES or sum(sizes) > MAX_BYTES:
        raise UsageError(f"more than {MAX_FILES} files or {MAX_BYTES >> 10} KiB of Python and YAML", place=place)


def source_text(data: bytes, place: str) -> str:
    """Decodes a file as Python would if it is Python, and else as YAML files are decoded. Raises UsageError."""
    if place.endswith(".py"):
        return encoding.decode_python(data, place)
    return reader.read_stream(io.BytesIO(data), place)


def read_mapping(file: Path) -> dict[str, Any]:
    return parse_mapping(reader.read_text(file), str(file))


def load_lab(folder: Path) -> Lab:
    place = str(folder / "lab.yaml")
    stated = read_mapping(folder / "lab.yaml")
    check_format("the lab", stated.pop(FIELD, None), scenario_fields.FORMAT, place)
    scenarios = None
    if scenario_fields.has_scenarios(stated):
        scenarios, stated = scenario_fields.read_trials(stated, place)
    lab = build(Lab, stated, place, folder=folder.resolve(), scenarios=scenarios, kept=Kept())
    for name, data in lab.checks.items():
        lab.checks[name] = build(Check, data if isinstance(data, dict) else {"points": data}, f"{place}: {name}")
    for holds, problem in (
        (lab.effort > 0, "`effort` must be at least 1"),
        (lab.rubric in RUBRICS, f"`rubric` must be {' or '.join(RUBRICS)}"),
        (lab.requires in lab.checks or scenarios, "`requires` must name one of the checks"),
        (lab.trials and lab.public > 0 and lab.hidden > 0, "a lab needs trials, public seeds and hidden seeds"),
        (all(c.points > 0 and 0 <= c.share <= 1 for c in lab.checks.values()), "points are above 0, shares 0 to 1"),
        (all(isinstance(c, list) and c for c in lab.parameters.values()), "a parameter is a list of its choices"),
    ):
        if not holds:
            raise UsageError(problem, place=place)
    return lab


def shipped_folders() -> list[Path]:
    return sorted(file.parent for file in COURSE.glob("*/lab.yaml"))


def shipped_lab(name: str) -> Lab:
    """By "2", "election" or "02-election"."""
    return _lab_among(shipped_folders(), name)


def earlier_lab(name: str) -> Lab:
    """Returns a shipped lab on which another one rests."""
    return _lab_among([*sorted(COURSE.glob(f"{PARTS}/*")), *shipped_folders()], name)


def _lab_among(folders: Sequence[Path], name: str) -> Lab:
    for folder in folders:
        if name.zfill(2) in (folder.name, *folder.name.split("-", 1)):
            return load_lab(folder)
    raise UsageError(f"no lab {name!r}", remedy=f"see `{program()} lab list`, or name a folder with a lab.yaml")


def find_lab(name: str) -> Lab:
    return load_lab(Path(name)) if Path(name, "lab.yaml").is_file() else shipped_lab(name)
