"""`why`: the chain of recorded decisions from a fault or a request to what a cluster or a run shows."""

import json
import math
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from capstan.cli.output import render_table
from capstan.connection.cluster_folder import folder
from capstan.lifecycle.options.option_names import cluster_option
from capstan.simulation.files import is_simulated
from capstan.why.evidence import Evidence
from capstan.why.explainer import NO_REASONS
from capstan.why.gathering.why import ask, evidence_in_folder, evidence_in_run, time_in
from capstan.why.suggestions import Suggestion, suggestions
from cluster.base.errors import UsageError
from cluster.base.printable import printable

if TYPE_CHECKING:
    from capstan.why.replay.oracle import Recording

EXAMPLES = "pod/web-0, node/worker-1 or leader:store"


@click.command("why")
@click.argument("words", nargs=-1, metavar="[SUBJECT]")
@click.option("--run", metavar="DIR", type=click.Path(file_okay=False), help="Ask about the run in this folder.")
@click.option("--at", metavar="TIME", help="An earlier moment: 12.5s into a run, -30s from now, or a time from a log.")
@click.option("-n", "--namespace", default="", help="Namespace of the object.")
@click.option("-o", "--output", default="", help="`json` for data, or `mermaid` for a sequence diagram.")
@click.option(
    "--verify", is_flag=True, help="Replay a simulated cluster or run without each root, and say what happens."
)
@cluster_option(None, "Name of the cluster, or with --run of a federation's member.  [default: dev, or the hub]")
def why_command(
    words: tuple[str, ...],
    run: str | None,
    at: str | None,
    namespace: str,
    output: str,
    verify: bool,
    cluster: str | None,
) -> int:
    """Say why something happened, or what it waits for, back to a fault or a request of yours.

    SUBJECT is an object, also a deleted one; leader:store, leader:scheduler or leader:controller-manager; or op/N, a
    run's operation, such as a failed request, a stale read or a lost write. Without it, the command lists what is
    worth asking, with --at as of that time. It reads only files, so it also works while the store has no quorum. A
    stopped cluster is explained as it was before `down`.

    \b
    why pod/web-0
    why deployment web -n shop --verify
    why leader:store --at -30s -o mermaid
    why op/17 --run .capstan/runs/minority-with-leader-sim-3"""
    if output not in ("", "json", "mermaid"):
        raise UsageError(f"unknown output format {output!r}", place="-o", remedy="json or mermaid")
    if len(words) > 2 or (len(words) == 2 and {"/", ":"} & set(words[0])):
        raise UsageError("name one subject", place="why", remedy=f"such as {EXAMPLES}")
    if not words and (namespace or verify or output == "mermaid"):
        raise UsageError("-n, --verify and -o mermaid need a subject", place="why", remedy=f"such as {EXAMPLES}")
    evidence = chosen_evidence(run, cluster)
    if not words:
        time = None if at is None else time_in(evidence, at)
        _print_suggestions(evidence, time, output, counts_seconds=bool(run) or is_simulated(folder(cluster or "dev")))
        return 0
    answer = ask(evidence, "/".join(words), namespace, at, partial(chosen_recording, run, cluster) if verify else None)
    if output == "json":
        print(json.dumps(answer.data(), indent=4))
    else:
        print(answer.mermaid() if output else answer)
    return 0


def chosen_evidence(run: str | None, cluster: str | None) -> Evidence:
    if not run:
        return evidence_in_folder(folder(cluster or "dev"))
    from capstan.execution.recording import run_directory  # a slow import that a cluster does without

    return evidence_in_run(run_directory.load(Path(run))[0], cluster or "")


def chosen_recording(run: str | None, cluster: str | None) -> Recording:
    from capstan.execution.recording import run_directory
    from capstan.why.gathering import verification  # slow imports that a plain answer does without

    if run:
        return verification.recording_of_run(run_directory.load(Path(run))[0], Path(run))
    return verification.recording_in_folder(folder(cluster or "dev"))


def _print_suggestions(evidence: Evidence, at: float | None, output: str, *, counts_seconds: bool) -> None:
    found = suggestions(evidence, at)
    if output:
        print(json.dumps([each._asdict() for each in found], indent=4))
    elif found:
        rows = [(printable(_words(each, counts_seconds=counts_seconds)), printable(each.headline)) for each in found]
        print(render_table(("ASK WHY", "ANSWER"), rows))
    elif evidence.has_reasons:
        print(f"Nothing waits, and nothing has failed over. You can ask about any subject, such as {EXAMPLES}.")
    else:
        print(NO_REASONS)


def _words(suggestion: Suggestion, *, counts_seconds: bool) -> str:
    """Returns what to type after `why`."""
    if suggestion.at is None:
        return suggestion.subject
    at = math.ceil(suggestion.at * 1000) / 1000  # rounded down, it would lie before the event
    if counts_seconds:
        return f"{suggestion.subject} --at {at:.3f}s"
    stamp = datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds")
    return f"{suggestion.subject} --at {stamp.replace('+00:00', 'Z')}"
