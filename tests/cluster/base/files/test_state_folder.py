"""`.capstan` is private, another account's folder is refused, and the user's own folders stay as they are."""

import os
import stat
from pathlib import Path

import pytest

from cluster.base.errors import UsageError
from cluster.base.files.state_folder import make_output_folder, make_private_folder


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    before = os.umask(0o022)
    yield
    os.umask(before)


def modes(*paths):
    return [stat.S_IMODE(os.stat(path).st_mode) for path in paths]


def files(*paths):
    for path in map(Path, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("mine")


def test_new_folders_are_private():
    make_output_folder(Path("project/.capstan/runs/first"))
    assert modes("project", "project/.capstan", "project/.capstan/runs") == [0o755, 0o700, 0o700]


@pytest.mark.parametrize(("before", "after"), [("", "*\n"), ("# mine", "# mine\n*\n"), ("*\n!runs/\n", "*\n!runs/\n")])
def test_a_gitignore_gets_the_rule_that_it_lacks_and_keeps_its_lines(before, after):
    files(".capstan/.gitignore")
    Path(".capstan/.gitignore").write_text(before)
    make_private_folder(Path(".capstan/dev"))
    assert Path(".capstan/.gitignore").read_text() == after


def test_the_folders_of_an_earlier_release_become_private_and_the_users_do_not():
    files(".capstan/.images/lock", ".capstan/runs/a/run.json", ".capstan/old/cluster.json", ".capstan/mine/notes")
    make_output_folder(Path(".capstan/mine/run"))
    assert modes(".capstan", ".capstan/.images", ".capstan/runs", ".capstan/old") == [0o700] * 4
    assert modes(".capstan/mine") == [0o755]


@pytest.mark.parametrize("named", [".", "out", "new/out", ".capstan/../out"])
def test_a_folder_that_the_user_names_stays_as_it_is(named):
    files("out/notes", ".capstan/runs/a")
    Path().chmod(0o755)
    make_output_folder(Path(named))
    assert modes(named) == [0o755]
    assert not Path(named, ".gitignore").exists()


def test_the_user_may_link_the_folder_to_another_disk():
    Path("disk").mkdir()
    Path(".capstan").symlink_to("disk")
    make_private_folder(Path(".capstan/dev"))
    assert modes("disk", "disk/dev") == [0o700, 0o700]


def test_a_linked_folder_with_other_files_stays_as_it_is():
    files("home/notes", "results/notes")
    Path(".capstan").symlink_to("home")
    Path("home/runs").symlink_to("../results")
    make_private_folder(Path(".capstan/dev"))
    make_output_folder(Path(".capstan/runs"))
    assert modes("home", "results", "home/dev") == [0o755, 0o755, 0o700]
    assert sorted(os.listdir("home")) == ["dev", "notes", "runs"]


@pytest.mark.parametrize("name", ["dev", ".images"])
def test_a_link_from_a_cloned_repository_cannot_lead_capstan_into_the_users_files(name):
    files("home/work/thesis", ".capstan/notes")
    Path(".capstan", name).symlink_to("../home")
    with pytest.raises(UsageError, match="holds other files; remove the link"):
        make_private_folder(Path(".capstan", name))
    assert (modes("home"), os.listdir("home")) == ([0o755], ["work"])


@pytest.mark.parametrize("planted", [".capstan", ".capstan/.images"])
@pytest.mark.parametrize("is_link", [False, True])
def test_what_belongs_to_another_account_is_refused(planted, is_link, monkeypatch):
    Path("target").mkdir()
    path = Path(planted).absolute()
    path.parent.mkdir(exist_ok=True)
    path.symlink_to(Path("target").absolute()) if is_link else path.mkdir()
    look = os.lstat

    def as_another_accounts(looked_at, **options):
        found = look(looked_at, **options)
        return os.stat_result((*found[:4], found.st_uid + 1, *found[5:])) if looked_at == path else found

    monkeypatch.setattr(os, "lstat", as_another_accounts)
    with pytest.raises(UsageError, match=r"belongs to another account .*; work as that account") as refusal:
        make_private_folder(Path(".capstan/.images"))
    assert (refusal.value.place, os.listdir(path), modes("target")) == (str(path), [], [0o755])
