"""The command `lab pack` makes what students install."""

import shlex
import zipfile
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import click

from capstan.cli.course.lab_options import rubric_option, teachers_lab
from capstan.course.labs.definition import COURSE, shipped_folders
from capstan.course.labs.package import students_wheel
from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.overwriting import require_room


@click.command("pack")
@click.argument("names", metavar="[LAB]...", nargs=-1)
@rubric_option
@click.option("--out", type=click.Path(path_type=Path), default=".", help="Write the file into this folder.")
def pack_command(names: Sequence[str], rubric: str | None, out: Path) -> None:
    """Make the package for students: Capstan with these labs, by default all, and without their solutions."""
    if not out.is_dir():
        raise UsageError(
            "there is no such folder",
            place=str(out),
            remedy="make it first, or name another; the file's own name is fixed",
        )
    labs = [teachers_lab(name) for name in names or map(str, shipped_folders())]
    name, data = students_wheel(labs, rubric or "", int(f"{datetime.now(UTC):%Y%m%d%H%M%S}"))
    require_room(out, {name: zipfile.is_zipfile})  # its name has the second, so only a hasty repetition meets it
    replace_file(out / name, data, 0o644)
    click.echo(
        f"{out / name} has {', '.join(lab.name for lab in labs)}. Under that very name, students install it with"
    )
    click.echo(f"    uv tool install --force {shlex.quote(f'./{name}')}")
    is_known = any(lab.folder.parent == COURSE for lab in labs)
    elsewhere = ", but Capstan's repository has those of the shipped labs" if is_known else ""
    click.echo(f"It has no readable solution{elsewhere}. `lab grade` remarks on copies.")
