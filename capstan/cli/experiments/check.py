"""`check`: run checks on a history, or on the folder of a run; or write a history in another format."""

import gc
import io
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from capstan.checkers.checker import CheckResult, Verdict
from capstan.checkers.linearizability.check import KINDS
from capstan.checkers.linearizability.revisions import has_revisions
from capstan.checkers.registry import CHECKS, CheckRequest, ManualCheckRequest, evaluate, validate_request
from capstan.checkers.transactions.anomalies import MODELS
from capstan.cli import output as out
from capstan.cli.progress import progress
from capstan.history import formats
from capstan.history.datatypes import KINDS_OF, datatypes_in
from capstan.history.record import Operation
from capstan.history.run import Meta, Run
from capstan.report.controls import control_lines
from capstan.report.verdict import (
    exposure,
    headline,
    limits,
    outcome_word,
    reason,
    runtime_text,
    tag,
    to_data,
)
from cluster.base.errors import UsageError
from cluster.base.files.overwriting import refuse_input
from cluster.base.printable import printable
from cluster.base.program import command_line
from cluster.base.wording import counted

DATATYPES = {**{name: name for name in KINDS_OF if name != "lock"}, "kafka": "log"}
"""The models that are a data type, each with the name of that type and of its check."""
ALL_MODELS = (*KINDS, "fenced-lock", *DATATYPES, *MODELS)
PARTS = ("history.msgpack", "journal.msgpack", "events.msgpack", "run.json", "verdict.json")
"""Files that only together are a run."""
WORDS = {"holds": "holds", "violated": "VIOLATED", "unknown": "unknown"}
KNOW_APPEND = ("linearizable", "list-append", "availability", "latency", "lock-exclusive", "lease-not-early")
"""Checks that are not misled by a value that appends have made."""
MAX_LINES = 40
"""Lines of one explanation that are printed."""


def default_checks(history: Sequence[Operation], model: str) -> list[ManualCheckRequest]:
    """The checks that fit a history's operations, or those of a model."""
    kinds = {o.kind for o in history}
    if model in MODELS:
        names = [name for kind, name in (("txn", "list-append"), ("rw-txn", "rw-register")) if kind in kinds]
        return [ManualCheckRequest(name, {"model": model}) for name in names or ["list-append"]]
    if model in DATATYPES:
        return [ManualCheckRequest(DATATYPES[model])]
    if model == "fenced-lock":
        return [ManualCheckRequest("lock-exclusive"), ManualCheckRequest("fencing-tokens")]
    return [ManualCheckRequest("linearizable", {"model": model})] if model else _fitting_checks(history)


def _fitting_checks(history: Sequence[Operation]) -> list[ManualCheckRequest]:
    kinds, datatypes = {o.kind for o in history}, [name for name in datatypes_in(history) if name in DATATYPES]
    found = [ManualCheckRequest(name) for name in ["list-append"] * ("txn" in kinds) + datatypes]
    if "acquire" in kinds:
        found += [ManualCheckRequest("linearizable", {"model": "lock"}), ManualCheckRequest("lock-exclusive")]
    if "grant" in kinds:
        found += [ManualCheckRequest("linearizable", {"model": "lease"}), ManualCheckRequest("lease-not-early")]
    if kinds & {"write", "cas", "delete", "append"} or not found:
        keys = sorted({o.key for o in history if o.kind in ("write", "cas", "delete", "append")})
        names: dict[str, Any] = {"keys": keys} if "grant" in kinds or datatypes else {}
        found.append(
            ManualCheckRequest("linearizable", {"model": "keyspace" if has_revisions(history) else "register", **names})
        )
    return found


def parse_check(text: str) -> ManualCheckRequest:
    """NAME or NAME:option=value,option=value. UsageError for a check or option that does not exist."""
    name, _, rest = text.partition(":")
    options: dict[str, Any] = {}
    for part in filter(None, rest.split(",")):
        option, equals, value = part.partition("=")
        if not equals:
            raise UsageError(f"{part!r} is not an option", place=f"--check {text}", remedy="NAME:option=value")
        options[option.strip()] = {"true": True, "false": False}.get(value.strip(), value.strip())
    request = ManualCheckRequest(name, options, place=f"--check {text}")
    validate_request(request)
    return request


def run_of(history: Sequence[Operation], path: Path) -> Run:
    """A run of which only the clients' history is known."""
    ends = [o.end for o in history if o.outcome == "ok"]
    seconds = max([0.0, *ends, *(o.start for o in history)])
    meta = Meta(path.stem, path.name, "", 0, "", seconds, "", command_line("check", path))
    return Run(meta, "", tuple(history))


def list_checks() -> str:
    """Every check with its options."""
    lines = []
    for name, check in CHECKS.items():
        lines.append(f"{name}\n    {check.doc} (looks at {', '.join(check.looks_at)})")
        for option, spec in check.options.items():
            if option == "cluster":  # nearly every check has it, so the last line explains it once
                continue
            choices = f", one of {', '.join(spec.choices)}" if spec.choices else ""
            default = "" if spec.default in (None, "", ()) else f" [{_word(spec.default)}]"
            lines.append(f"      {option}: {spec.type}: {spec.doc}{choices}{default}")
    lines.append("\nIn a federation, a check of one cluster takes `cluster`: the name of a member, or hub.")
    return "\n".join(lines)


def _word(value: Any) -> str:
    return ",".join(map(str, value)) if isinstance(value, tuple) else str(value)


def describe(result: CheckResult) -> list[str]:
    """The lines to print: outcome, summary, and the explanation of a violation."""
    finding = result.finding
    word = {"ok": "ok", "violated": "VIOLATED", "unknown": "unknown"}[finding.outcome]
    expected = "" if result.expected == "ok" else f" (expected: {result.expected})"
    lines = [f"{word:<9} {finding.check}: {finding.summary}{expected}{tag(finding.subject)}"]
    because = [sentence for sentence in finding.because if sentence != finding.summary]
    if finding.outcome == "violated" and because:
        lines += [f"            {sentence}" for sentence in because[:MAX_LINES]]
        lines += [f"            ({len(because) - MAX_LINES} more)"] if len(because) > MAX_LINES else []
    return [printable(line) for line in lines]


def _of_folder(path: Path) -> tuple[Run, list[str]]:
    """A run, and the parts that it lacks. Without one of them its outcome is unknown: it did not come to its end."""
    from capstan.execution.recording.run_directory import load, missing_parts

    run, _ = load(path)
    missing = missing_parts(path, run)
    if missing and run.meta.complete:
        run = replace(run, meta=replace(run.meta, complete=False, problem=missing[0]))
    return run, missing


def _checks_of(run: Run, path: Path) -> Sequence[CheckRequest]:
    """The checks of its scenario."""
    from capstan.execution.recording.recorded_files import scenario_in
    from capstan.execution.recording.run_directory import SCENARIO

    if not run.scenario:
        raise UsageError(
            "the scenario is missing, and with it the checks", place=str(path / SCENARIO), remedy="--check NAME"
        )
    return scenario_in(path, run.scenario).checks


def _read(path: Path, place: str, format: str, salvage: bool, datatype: str) -> formats.LoadedHistory:
    try:
        with path.open("rb") as opened:
            file = opened if opened.seekable() else io.BytesIO(opened.read())
            size = file.seek(0, io.SEEK_END)
            with progress(lambda: f"reading {place}: {file.tell() / 1e6:.0f} of {size / 1e6:.0f} MB"):
                return formats.read(file, place, format, salvage, datatype)
    except FileNotFoundError:
        raise UsageError(
            "no such file or folder", place=str(path), remedy="name a history, or the folder of a run"
        ) from None
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror}", place=str(path), remedy="name a history") from None


def _convert(history: Sequence[Operation], to: str, output: str) -> int:
    if not output:
        raise UsageError("the file to write is missing", place="--to-format", remedy="--out FILE")
    data = formats.dump(history, to)
    try:
        Path(output).write_bytes(data)
    except OSError as error:
        raise UsageError(
            f"cannot be written: {error.strerror}", place=f"--out {output}", remedy="name a file that can be written"
        ) from None
    print(f"{output}: {counted(len(history), 'operation')}, {len(data)} bytes")
    return 0


@click.command("check")
@click.argument("file", required=False)
@click.option("--model", type=click.Choice(ALL_MODELS), default=None, help="Model that the history must fit.")
@click.option(
    "--format",
    "format",
    type=click.Choice(formats.FORMATS),
    default=None,
    help="Format of FILE, if it is not recognised.",
)
@click.option(
    "--check", "names", multiple=True, metavar="NAME[:option=value,...]", help="Run this check; may be repeated."
)
@click.option("--salvage", is_flag=True, help="Use what is there of a file that was cut off.")
@click.option(
    "--to-format",
    "to",
    type=click.Choice(formats.WRITABLE),
    default=None,
    help="Write the history in this format, and run no check.",
)
@click.option("--out", "target", default="", metavar="FILE", help="With --to-format: the file to write.")
@click.option("-o", "--output", "output", default="", help="`json` for data.")
@click.option("--details", is_flag=True, help="Print every check and gap of a run that holds, too.")
@click.option("--list", "listed", is_flag=True, help="List every check with its options.")
def check_command(file: str | None, names: tuple[str, ...], listed: bool, **chosen: Any) -> int:
    """Check a history (JSON lines, msgpack, Jepsen's EDN, JSON or log lines), or the recorded run in a folder.

    Exit status: 0 it holds, 1 it is violated, 2 unknown, or FILE cannot be read."""
    if listed:
        print(list_checks())
        return 0
    if file is None:
        raise UsageError(
            "FILE is missing", place="check", remedy="a history or the folder of a run; --list lists the checks"
        )
    if chosen["target"] and not chosen["to"]:
        raise UsageError("is for a converted history", place="--out", remedy="add --to-format FORMAT")
    if chosen["to"] and chosen["output"]:
        raise UsageError("a conversion prints no data", place="-o", remedy="name the file with --out FILE")
    collecting = gc.isenabled()
    gc.disable()  # a history has millions of objects and no cycles: looking for some would double the time
    try:
        return _check(file, [parse_check(name) for name in names], chosen)
    except MemoryError:
        pass  # the history is freed only when the exception is
    finally:
        if collecting:
            gc.enable()
    remedy = "a million operations take about 1 GB: allow more (`ulimit -v`), or split the history by its keys"
    raise UsageError("out of memory", place=file, remedy=remedy)


def _inputs(path: Path) -> Iterator[Path]:
    if path.is_dir():
        from capstan.runs.read_files import files_of_run  # a single history does without this import

        yield from files_of_run(path)
    else:
        yield path


def _check(file: str, requests: Sequence[CheckRequest], chosen: dict[str, Any]) -> int:
    path = Path(file)
    if chosen["to"] and chosen["target"]:
        refuse_input(Path(chosen["target"]), _inputs(path))
    if path.is_dir():
        if chosen["model"] or chosen["format"]:
            remedy = "--check NAME, such as --check linearizable:model=keyspace, or a FILE"
            raise UsageError("--model and --format are for a single file", place=file, remedy=remedy)
        run, missing = _of_folder(path)
        if chosen["to"]:
            if missing and not chosen["salvage"]:
                raise UsageError(missing[0], place=file, remedy="--salvage writes the operations that are there")
            return _convert(run.operations, chosen["to"], chosen["target"])
        verdict = _evaluate(run, requests or _checks_of(run, path))
        if not requests:
            verdict = _with_recorded_controls(verdict, path)
        return _print_run(run, verdict, path, missing, chosen)
    if path.name in PARTS and (path.parent / "run.json").exists():
        whole = command_line("check", path.parent)
        remedy = f"{whole}, or with --to-format FORMAT for its operations in another format"
        raise UsageError("this is one part of a run's folder", place=file, remedy=remedy)
    loaded = _read(path, file, chosen["format"] or "", chosen["salvage"], _datatype(requests, chosen["model"]))
    if chosen["to"]:
        return _convert(loaded.history, chosen["to"], chosen["target"])
    checks = requests or default_checks(loaded.history, chosen["model"] or "")
    return _print_verdict(_evaluate(run_of(loaded.history, path), checks), chosen["output"], loaded.truncation)


def _with_recorded_controls(verdict: Verdict, folder: Path) -> Verdict:
    from capstan.controls.judging import with_controls_of  # a single history does without these imports
    from capstan.execution.recording.run_directory import recorded_verdict

    return with_controls_of(recorded_verdict(folder), verdict)


def _datatype(requests: Sequence[CheckRequest], model: str | None) -> str:
    """Returns the data type that the options say the history is about, or ""."""
    names = [request.check for request in requests] or [model or ""]
    return next((DATATYPES[name] for name in names if name in DATATYPES), "")


def _evaluate(run: Run, checks: Sequence[CheckRequest]) -> Verdict:
    names = [request.check for request in checks]
    unfit = [name for name in names if name not in KNOW_APPEND]
    if unfit and any(o.kind == "append" for o in run.operations):
        remedy = f"one of {', '.join(KNOW_APPEND)}"
        raise UsageError("it cannot judge appends to a text", place=f"--check {unfit[0]}", remedy=remedy)
    with progress(lambda: f"checking {len(run.operations):,} operations: {', '.join(names)}"):
        return evaluate(run, checks, time.monotonic)


def _print_run(run: Run, verdict: Verdict, folder: Path, missing: Sequence[str], chosen: dict[str, Any]) -> int:
    # A single history does without these slow imports.
    from capstan.execution.recording.run_directory import REPORT
    from capstan.report.brief import brief
    from capstan.report.explanation import explanation_lines

    if verdict.outcome != "holds" or chosen["details"] or chosen["output"]:
        return _print_verdict(verdict, chosen["output"], "; ".join(missing), explanation_lines(run, verdict))
    print(brief(run, verdict, folder / REPORT if (folder / REPORT).exists() else folder))
    for line in control_lines(verdict, details=False):
        print(printable(line))
    return verdict.status


def _print_verdict(verdict: Verdict, output: str, torn: str, explanation: Sequence[str] = ()) -> int:
    if output not in ("", "json"):
        raise UsageError(
            f"unknown output format {output!r}", place="-o", remedy="json, or --to-format FORMAT --out FILE"
        )
    if output == "json":
        more = {"cutOff": torn, "explanation": list(explanation)}
        print(out.to_json(to_data(verdict) | {name: value for name, value in more.items() if value}))
        return verdict.status
    if torn:
        print(f"cut off: {torn}; the part before it:")
    for result in verdict.results:
        print("\n".join(describe(result)))
    if verdict.runtime == "process":
        print(f"runtime {runtime_text(verdict)}")
    for sentence in verdict.caveats:
        print(printable(f"not real: {sentence}"))
    for line in (*explanation, *map(printable, control_lines(verdict))):
        print(line)
    if exposed := exposure(verdict):
        print(printable(exposed))
    word = outcome_word(verdict)
    said = headline(verdict) if word == "holds" else reason(verdict)
    print(printable(f"{WORDS.get(word, word)}: {said}{limits(verdict)}"))
    return verdict.status
