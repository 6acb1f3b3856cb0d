"""The first start of the images mysql and postgres, which makes the databases and accounts and runs the init scripts.

As in the real images, later starts ignore the variables and scripts of the first, because the folder has the result.
"""

import json
import os
import shutil
import sqlite3
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from cluster.base.files.formats import version_in
from nodes.runtime.programs.look_alike import StartError, files_at, image_path, lacks, require_format
from nodes.runtime.programs.sql import Databases, SqlSession

INIT_SCRIPTS = "/docker-entrypoint-initdb.d"
ACCOUNTS = "accounts.json"
FORMAT = 1
FORMAT_FILE = "capstan-format"


@dataclass(frozen=True, slots=True)
class Setup:
    """What the variables ask for. `passwords`: by user. `missing`: why they are not enough for a first start."""

    database: str
    passwords: dict[str, str]
    missing: str = ""


@dataclass(frozen=True, slots=True)
class Product:
    """What differs between mysql and postgres. `system` is the database that always exists, and `real_files` are those
    that the real program keeps in its folder."""

    image: str
    system: str
    real_files: tuple[str, ...]
    run_script: Callable[[Databases, str, str], None]
    """Runs a script's text in the database of that name."""


def open_folder(product: Product, folder: str, setup: Setup) -> tuple[Databases, Setup]:
    """Returns the databases, and the setup of their first start. Raises StartError."""
    databases, place = Databases(folder), image_path(folder)
    if (file := place / FORMAT_FILE).exists():
        require_format(product.image, version_in(file.read_text(errors="replace")), FORMAT, file)
    for name in product.real_files:
        if (place / name).exists():
            raise StartError(lacks(product.image, f"the data of the real program ({folder}/{name})"))
    if product.system not in databases.names():
        _initialize(product, folder, setup)
    if not (place / ACCOUNTS).exists():  # a folder of an earlier release, which read the variables at each start
        databases.file(setup.database).touch()
        return databases, setup
    try:
        kept = json.loads((place / ACCOUNTS).read_text())
        return databases, Setup(kept["database"], kept["passwords"])
    except ValueError, KeyError, TypeError:
        raise StartError(f"{folder}/{ACCOUNTS} is damaged; remove it to take the accounts from the variables") from None


def _initialize(product: Product, folder: str, setup: Setup) -> None:
    """Works in a folder of its own and moves the system database last, so that a failed start leaves no half."""
    if setup.missing:
        raise StartError(setup.missing)
    scripts = _scripts(product.image)
    work = image_path(f"{folder}/.new")
    shutil.rmtree(work, ignore_errors=True)
    databases = Databases(f"{folder}/.new")
    try:
        for name in (product.system, setup.database):
            databases.file(name).touch()
        for script in scripts:
            try:
                product.run_script(databases, setup.database, os.fsdecode(script.read_bytes()))
            except sqlite3.Error as error:
                remedy = lacks(product.image, "SQL that SQLite lacks")
                raise StartError(f"{INIT_SCRIPTS}/{script.name}: {error}. {remedy}") from None
        for name in databases.names():  # turns the write-ahead log on, before clients would race for that
            with closing(SqlSession(databases, name, "")):
                pass
        _write(work / ACCOUNTS, json.dumps({"database": setup.database, "passwords": setup.passwords}))
        _write(work / FORMAT_FILE, f"{FORMAT}\n")
        for made in sorted(work.iterdir(), key=lambda each: each == databases.file(product.system)):
            made.replace(work.parent / made.name)
    finally:
        shutil.rmtree(work, ignore_errors=True)


def _write(path: Path, text: str) -> None:
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
        file.write(text)
        file.flush()
        os.fsync(file.fileno())


def _scripts(image: str) -> list[Path]:
    """Returns the init scripts. Like the real images, it ignores folders and files of other types. Raises StartError
    for a script that only they can run."""
    found = [file for file in files_at(INIT_SCRIPTS) if file.parent == image_path(INIT_SCRIPTS)]
    for file in found:
        if file.name.endswith((".sh", ".sql.gz", ".sql.xz", ".sql.bz2", ".sql.zst")):
            raise StartError(lacks(image, f"the init script {file.name} (it runs *.sql only)"))
    return [file for file in found if file.suffix == ".sql"]
