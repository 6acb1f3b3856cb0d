"""The command `lab verify` tests that a reference has full points, and that wrong solutions and mutants lose some."""

from collections.abc import Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path

import click

from capstan.cli.course.lab_options import COUNT, teachers_lab
from capstan.course.labs import harmless, likelihoods
from capstan.course.labs.definition import Lab, shipped_folders
from capstan.course.labs.likelihoods import percent
from capstan.course.labs.mutants import Mutant
from capstan.course.labs.mutation import CPU_SECONDS, SEEDS, Finding, Loss, Mutation, UnfairReference
from capstan.course.labs.process.client import SolutionProcess
from capstan.course.labs.process.parallel import in_order, usable_cores
from capstan.course.labs.simulation import Solution
from capstan.course.labs.verify import verify
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.overwriting import files_below, require_replaceable
from cluster.base.wording import counted


@click.command("verify")
@click.argument("names", metavar="[LAB]...", nargs=-1)
@click.option("--seeds", type=COUNT, help="Seeds to play with the reference; by default 1000, or 200 of scenarios.")
@click.option(
    "--sets", type=COUNT, default=100, show_default=True, help="Sets of hidden seeds for each wrong solution."
)
@click.option(
    "--mutant-seeds",
    type=COUNT,
    help=f"Seeds that a mutant must pass to survive; by default {SEEDS}, or of scenarios as many as a grade has.",
)
@click.option("--mutants-only", is_flag=True, help="Leave out the reference, the skeleton and wrong.yaml.")
@click.option("--no-mutants", is_flag=True, help="Leave out the mutants.")
@click.option("--only", multiple=True, metavar="TEXT", help="Play the mutants whose file or function has this text.")
@click.option(
    "--survivors",
    type=click.Path(dir_okay=False, writable=True, path_type=Path),
    help="Write the survivors to this file. If it exists, play only the mutants in it.",
)
def verify_command(
    names: Sequence[str],
    seeds: int | None,
    sets: int,
    mutant_seeds: int | None = None,
    mutants_only: bool = False,
    no_mutants: bool = False,
    only: Sequence[str] = (),
    survivors: Path | None = None,
) -> int:
    """Test labs, by default all: the reference has full points, each wrong solution fails at its own check, and
    mechanical changes of the reference (mutants) lose points."""
    if no_mutants and (mutants_only or only or survivors):
        raise UsageError("--mutants-only, --only and --survivors do not go with --no-mutants")
    if (only or survivors) and len(names) != 1:
        raise UsageError("--only and --survivors are for one lab", remedy="name it")
    if survivors and survivors.name == harmless.FILE:
        raise UsageError("--survivors would overwrite the reasons in it", place=str(survivors), remedy="name another")
    labs = [teachers_lab(name) for name in names or map(str, shipped_folders())]
    if survivors:  # it may lie in the lab's folder, and reading its entries shows whether a YAML file is a list of them
        read = (file for file in files_below(labs[0].folder) if file.suffix in (".py", ".md"))
        require_replaceable(survivors, read)
    status = 0
    for lab, mutation in [(lab, None if no_mutants else Mutation(lab)) for lab in labs]:
        click.echo(f"lab {lab.name}")
        for good, text in () if mutants_only else verify(lab, seeds or _usual_seeds(lab), sets, _jobs(lab)):
            status |= _print(("ok" if good else "FAIL", text))
        if mutation:
            try:
                for finding in _play(mutation, mutant_seeds or _usual_mutant_seeds(lab), only, survivors):
                    status |= _print(finding)
            except UnfairReference as error:
                status |= _print(("FAIL" if mutation.has_bar or mutants_only else "note", f"no mutants: {error}"))
    return status


def _usual_seeds(lab: Lab) -> int:
    return 200 if lab.scenarios else 1000


def _usual_mutant_seeds(lab: Lab) -> int:
    return lab.hidden if lab.scenarios else SEEDS


def _jobs(lab: Lab) -> int:
    """A run of a scenario is long enough to repay further processes."""
    return len(usable_cores()) if lab.scenarios else 1


def _print(finding: Finding) -> bool:
    click.echo("  {:<4} {}".format(*finding))
    return finding[0] == "FAIL"


def _play(mutation: Mutation, seeds: int, only: Sequence[str], file: Path | None) -> Iterator[Finding]:
    for text in only:
        if not any(text in mutant.place for mutant in mutation.mutants):
            places = ", ".join(dict.fromkeys(mutant.place for mutant in mutation.mutants))
            raise UsageError(f"no mutants in {text!r}", place="--only", remedy=f"there are some in: {places or 'none'}")
    earlier = _earlier_survivors(mutation, file) if file and file.exists() else None
    for text in mutation.stale():
        yield "FAIL", text
    losses: dict[Mutant, Loss | None] = {}
    chosen = mutation.mutants if earlier is None else earlier
    chosen = [mutant for mutant in chosen if not only or any(text in mutant.place for text in only)]
    with SolutionProcess(CPU_SECONDS) as process:
        player = Solution(mutation.lab, {}, {}, process, jobs=_jobs(mutation.lab))
        with closing(in_order(player, partial(_loss_of, mutation, seeds), chosen)) as results:
            for mutant, loss in zip(chosen, results, strict=True):
                if isinstance(loss, str):
                    yield "FAIL" if mutation.has_bar else "note", f"a trial raises {loss} with {mutant}"
                    continue
                losses[mutant] = loss
                if not loss and mutant not in mutation.harmless:
                    yield "note", f"survived: {mutant}"
    found = mutation.survivors(losses)
    if file:
        kept = [mutant for mutant in earlier or () if mutant not in losses]
        replace_file(file, harmless.as_entries([*kept, *found]).encode(), sync=False)
    if found:
        entries = f"their entries are in {file}" if file else f"these are their entries:\n{harmless.as_entries(found)}"
        yield "note", f"give each survivor a case, or a reason in {harmless.FILE}; {entries.rstrip()}"
    yield from mutation.report(losses)
    harmful = [mutant for mutant in losses if mutant not in mutation.harmless]
    if mutation.lab.scenarios and harmful and earlier is None:  # earlier survivors are no fair sample
        yield "note", _chance_to_survive(mutation.lab, seeds, len(found), len(harmful))


def _chance_to_survive(lab: Lab, seeds: int, survived: int, harmful: int) -> str:
    """Each mutant was graded once, so the share of the survivors is the likelihood for one that is drawn at random."""
    likelihood = likelihoods.of_share(survived, harmful)
    grades = f"grades of {seeds} seeds and the search" if lab.search else f"grades of {seeds} seeds"
    bound = percent(likelihood.bound)
    if not survived:
        allowed = f"{counted(harmful, 'mutant')} cannot rule out {bound}"
        return f"chance: no sign that a mutant keeps all points in {grades}; {allowed}"
    remedy = "if a survivor does harm, raise `search` or `hidden`, or give a trial a longer run or a higher `rate`"
    found = f"a mutant keeps all points in {percent(likelihood.estimate)} of {grades} (at most {bound})"
    return f"chance: {found}; {remedy}"


def _loss_of(mutation: Mutation, seeds: int, player: Solution, mutant: Mutant) -> Loss | str | None:
    """Returns None for a survivor, and a text if the grader itself has raised an exception."""
    try:
        loss = mutation.play(mutant, player.process, seeds)
        return loss if loss or mutant in mutation.harmless else mutation.search(mutant, player.process)
    except UnfairReference, UsageError:
        raise
    except Exception as error:  # a student with this mistake would get a traceback and no grade
        return repr(error)


def _earlier_survivors(mutation: Mutation, file: Path) -> list[Mutant]:
    entries = harmless.read_entries(file, reasons=False)
    if any(entry.why and not mutation.harmless.issuperset(entry.mutants) for entry in entries):
        remedy = f"move the entries that have one to {harmless.FILE}"
        raise UsageError("--survivors would overwrite the reasons in it", place=str(file), remedy=remedy)
    listed = {mutant for entry in entries for mutant in entry.mutants} - mutation.harmless
    return [mutant for mutant in mutation.mutants if mutant in listed]
