"""No command destroys what it has not made: every place to write is aimed at marked files, and none changes."""

import os
import re
import shlex
import shutil
from pathlib import Path

import click
import pytest

import capstan
from capstan.cli.experiments import cap
from capstan.cli.main import main
from capstan.course.labs.results import CLASSROOM_VARIABLES
from capstan.execution.recording import run_directory
from capstan.report.rows import TABLES
from capstan.runs import run_folders
from capstan.survival.application.yaml_files import to_yaml
from capstan.survival.trials.answer_folder import AnswerFolder
from cluster.base.errors import UsageError
from cluster.proc.layout import Layout
from cluster.proc.ownership import note_maker
from store.backup import BackupHead, write_backup
from store.server.state_machine import StateMachine
from tests.capstan.cli.parameters import parameters
from tests.capstan.survival.applications import deployment, service

pytestmark = pytest.mark.slow

MARK = "the user's own\n"
STORE = "capstan: 1\nname: s\ncluster: {profile: fast, only: store}\nduration: 1s\nworkload: register\n"
FILES = {
    "s.yaml": f"{STORE}checks: [linearizable]\n",
    "slow.yaml": f"{STORE}checks: [{{latency: {{atMost: 1us}}}}]\n",
    "s.sweep.yaml": "sweep: 1\nscenario: s.yaml\nvary: {settle: [1s]}\n",
    "app.yaml": to_yaml(deployment(), service()),
    "whole.yaml": "capstan: 1\ncluster: {profile: fast, objects: [app.yaml], "
    "add: {teller: {run: 'hosts.py:tell'}}}\nduration: 1s\n"
    "workload: register\nchecks: [linearizable]\n",
    "hosts.py": "import helper\n\nasync def tell(host):\n    pass\n",
    "helper.py": "",
    "key": "0123456789abcdef",
    "class.csv": "name\nada\n",
}

SWEPT = "sweep.json rows.jsonl variant-1.yaml runs.csv summary.csv plot.svg sweep.html runs/x"
RECORD = " ".join(f"{name}/x" if "." not in name else name for name in run_directory.NAMES)
TABLE_FILES = " ".join(f"{name}.csv" for name in TABLES)
TRACED = "lab/trace.txt lab/report.html"
CAP = "cap --world sim --engines eventual --seconds"
GRADE = "lab grade lab --lab 2 --key key"
CLUSTER = ".capstan/dev/notes.txt .capstan/dev/data/results.csv .capstan/dev/VERSION"
FOLDERS = [
    # (the command and its option, a line, the files of the user's that are in its way one at a time)
    ("run --out", "run s.yaml --world sim --out .", RECORD),
    ("run --out", "run s.yaml --world proc --out .", "cluster/x log/store-0.log"),
    ("run --out", "run s.yaml --vary settle=1s --out o", " ".join(f"o/{name}" for name in SWEPT.split())),
    ("run --out", "run slow.yaml --shrink --out .", "minimal.yaml run run/scenario.yaml run/run.json"),
    ("run --out", "run s.yaml --world proc --seeds 2 --out o", "o/runs/seed-0/cluster/x"),
    ("run --keep-failures", "run slow.yaml --seeds 2 --keep-failures .", "seed-1 seed-0/run.json seed-0/log/x"),
    ("run --keep-failures", "run s.yaml --world proc --seeds 2 --keep-failures o", "o/runs/seed-0/cluster/x"),
    ("sweep --out", "sweep s.sweep.yaml --out o", " ".join(f"o/{name}" for name in SWEPT.split())),
    ("hunt --out", "hunt store --seeds 1 --out o", "o/hunt.json o/1-linearizable/minimal.yaml"),
    ("hunt --resume", "hunt --resume o", "o/hunt.json"),
    ("survive --out", "survive app.yaml --world sim --out o", "o/survive.json o/application.yaml o/.survive-files"),
    ("survive --init", "survive app.yaml --world sim --config none --init", "survive.yaml"),
    ("cap --out", "cap -f app.yaml --world sim --out o", "o/cap.json o/application.yaml"),
    ("cap --out", f"{CAP} 1 --out .", "cap.html cap.json history-eventual.jsonl"),
    ("cap --out", f"{CAP} 1,2 --out .", "runs.csv summary.csv plot.svg sweep.html"),
    ("cap --out", f"{CAP} 1", ".capstan/cap/cap.html"),
    ("failures --out", "failures member", ".capstan/failures.html"),
    ("export --out", "export r --out .", TABLE_FILES),
    ("export --out", "export r faults --out .", "faults.csv"),
    ("export folder", "export r", "r/operations.csv r/watches.csv"),
    ("report folders", "report r", "r/report.html"),
    ("report folders", "report r r", "r/comparison.html"),
    ("ui --static", "ui --static o", "o/index.html o/site.json"),
    ("lab check folder", "lab check lab --seed 0", TRACED),
    ("lab check --order", "lab check lab --order 1", TRACED),
    ("lab start folder", "lab start 2 o", "o/README.md o"),
    ("lab start folder", "lab start 2", "lab-02-election/README.md"),
    ("lab new folder", "lab new o", "o/lab.yaml"),
    ("lab grade --upload", f"{GRADE} --roster class.csv --upload o", "o/gradebook.csv"),
    ("lab gradescope file", "lab gradescope 2 --key key", "autograder.zip"),
    ("store backup file", "store backup b --from-disk", "b b.part b.keys"),
    ("store restore file", "store restore b", CLUSTER),
    ("down --wipe", "down --wipe", ".capstan/dev/data/results.csv .capstan/dev/VERSION"),
    ("up --cluster", "up", CLUSTER),
    ("tour", "tour", ".capstan/tour/cluster.json"),
]
OF_RUN = "r/run.json r/history.msgpack r/scenario.yaml r/verdict.json s.yaml"
OF_LAB = "lab/student.yaml lab/answers.yaml lab/README.md"
NAMED = [
    # (the command and its option, a line that ends before the file, the inputs of that line)
    ("report --out", "report r --out", OF_RUN),
    ("check --out", "check r --to-format jsonl --out", OF_RUN),
    ("check --out", "check h.jsonl --to-format jsonl --out", "h.jsonl"),
    (
        "scenario convert --out",
        "scenario convert whole.yaml --to-format capstan --out",
        "whole.yaml app.yaml hosts.py helper.py",
    ),
    ("lab check --junit", "lab check lab --junit", OF_LAB),
    ("lab check --classroom50", "lab check lab --lab 2 --classroom50", OF_LAB),
    ("lab grade --csv", f"{GRADE} --roster class.csv --csv", f"{OF_LAB} key class.csv"),
    ("lab grade --junit", "lab grade lab --key key --lab mine --junit", f"{OF_LAB} key mine/lab.yaml"),
    ("lab grade --gradescope", f"{GRADE} --gradescope", f"{OF_LAB} key"),
    ("lab gradescope file", "lab gradescope mine --key key", "key mine/lab.yaml"),
    ("lab verify --survivors", "lab verify mine --survivors", "mine/README.md"),
]
ELSEWHERE = {
    "scenario schema --out": "it reads no file, so it may replace the one that is named",
    "lab pack --out": "test_a_package_replaces_no_other_file, since its name has the time",
    "time save file": "tests/proc/test_simulated_cluster.py, since it needs a cluster",
    "federation down --wipe": "tests/proc/test_federation.py",
    "federation leave --wipe": "it deletes the one cluster that it names",
}
_OF_UP = "--add --scheduler-config --audit-policy --etcd-cacert --etcd-cert --etcd-key --etcd-password-file"
WRITE_NO_FILE = {
    "up": _OF_UP,
    "ui": "file --lesson",
    "why": "--run",
    "apply": "--filename",
    "create": "--filename",
    "delete": "--filename --selector --all --force",
    "logs": "--run",
    "image build": "folder --file",
    "image load": "file",
    "survive": "paths --cluster --exclude --faults --values --config",
    "run": "file --filename --lab --vary --report",
    "sweep": "file --seeds --no-plots",
    "hunt": "file --filename --lab",
    "replay": "directory",
    "scenario check": "paths",
    "scenario convert": "path",
    "check": "file --salvage",
    "check-operator": "--steps --setup --settle --ignore",
    "cap": "more_paths --filename --values --exclude --config",
    "gym answer": "--filename",
    "lab check": "--lab",
    "lab grade": "folders --key --lab --roster --again --trust-export --unconfined",
    "lab gradescope": "--key",
    "lab new": "--scenario --given",
    "lab run": "--bin --nodes-file --arrival",
    "lab start": "--carry-over --ours",
    "lab up": f"folders {_OF_UP}",
    "lab verify": "--only",
    "store backup": "--from-disk",
    "store restore": "--keys",
    "store verify": "file",
    "secrets import": "file",
}


def may_write(parameter):
    if isinstance(parameter.type, click.Choice | click.types.IntParamType | click.types.FloatParamType):
        return False
    words = " ".join([*parameter.opts, parameter.name, parameter.metavar or "", getattr(parameter, "help", "") or ""])
    hint = r"(?i)\b(dir|directory|file|folder|path|write|save|record|delete)s?\b|--out\b"
    return isinstance(parameter.type, click.Path) or re.search(hint, words) is not None


@pytest.mark.fast
def test_every_option_that_may_write_is_covered():
    found = {f"{command} {name}" for command, name, parameter in parameters() if may_write(parameter)}
    covered = {row[0] for row in (*FOLDERS, *NAMED)} | ELSEWHERE.keys()
    harmless = {f"{command} {name}" for command, names in WRITE_NO_FILE.items() for name in names.split()}
    assert found - covered - harmless == set(), "add a row to FOLDERS or NAMED, or the name to WRITE_NO_FILE"
    assert (harmless | ELSEWHERE.keys()) - found == set()
    assert harmless & covered == set()


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    top = tmp_path_factory.mktemp("original")
    for name, text in FILES.items():
        (top / name).write_text(text)
    lines = "run s.yaml --world sim --out r", "check r --to-format jsonl --out h.jsonl", "lab start 2 lab --student ada"
    for line in (*lines, "lab new mine"):
        assert main(["-C", str(top), *shlex.split(line)]) == 0
    return top


@pytest.fixture(autouse=True)
def project(original, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(original, tmp_path / "project"))
    summary = Path("r/run.json")
    summary.write_text(summary.read_text().replace(str(original), os.getcwd()))
    for name in CLASSROOM_VARIABLES.values():
        monkeypatch.setenv(name, "ada")


def contents():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.is_file() and path.name != ".gitignore"}


def plant(name):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(MARK)


def refusal(line, capsys):
    """Returns the error of a command that has changed no file, and has made none."""
    before = contents()
    capsys.readouterr()
    status = main(shlex.split(line))
    error = capsys.readouterr().err.rpartition("error: ")[2]
    assert status in (1, 2), line
    assert contents() == before, line
    return error


def prepare_backups(line):
    """Gives `store backup` a cluster that is down, and `store restore` a backup."""
    if line.startswith("store"):
        Path("b").write_bytes(b"".join(write_backup(BackupHead("dev", 1, 1, 7, 0.0), StateMachine().dump())))
    if line.startswith("store backup"):
        assert main(["store", "restore", "b", "--masters", "1"]) == 0
        Path("b").unlink()


@pytest.mark.parametrize(("line", "names"), [row[1:] for row in FOLDERS], ids=[row[1] for row in FOLDERS])
def test_a_folder_with_a_file_in_the_way_is_refused(line, names, capsys):
    prepare_backups(line)
    for name in names.split():
        before = set(Path().rglob("*"))
        earlier = Path(name).read_bytes() if Path(name).is_file() else None
        plant(name)
        error = refusal(line, capsys)
        assert "a bug" not in error
        # The error names the file, or the first of its folders that was not there before.
        new = [each for each in (Path(name), *Path(name).parents[:-1]) if each not in before] or [Path(name)]
        assert any(re.search(rf"(^|[ /]){re.escape(each.name)}[:;/ ]", error) for each in new), error
        if earlier is not None:
            Path(name).write_bytes(earlier)
        elif new[-1].is_dir():
            shutil.rmtree(new[-1])
        else:
            new[-1].unlink()


@pytest.mark.parametrize(("line", "inputs"), [row[1:] for row in NAMED], ids=[row[1] for row in NAMED])
def test_a_named_file_is_refused_if_it_is_an_input(line, inputs, capsys):
    for number, name in enumerate(inputs.split()):
        Path(f"soft-{number}").symlink_to(name)
        Path(f"hard-{number}").hardlink_to(name)
        for alias in (name, f"soft-{number}", f"hard-{number}"):
            assert refusal(f"{line} {alias}", capsys).startswith(f"{alias}: "), alias


REPEATED = {
    # a line: its status
    "run slow.yaml --shrink --jobs 1 --out .": 1,
    "run slow.yaml --seeds 1 --jobs 1 --keep-failures .": 1,
    f"{CAP} 0.5 --out .": 0,
    f"{CAP} 0.5,1 --out .": 0,
    "export r --out .": 0,
    "export r": 0,
    "report r r": 0,
    "report r --out r/report.html": 0,
    "lab check lab --seed 0": 1,
    "lab check lab --lab 2 --seeds 1 --search 0 --junit lab/junit.xml --classroom50 lab/result.json": 1,
    "lab gradescope --challenge 1 --key key": 0,
}


@pytest.mark.parametrize(
    "line", [pytest.param(line, marks=pytest.mark.plain if "lab check" in line else ()) for line in REPEATED]
)
def test_own_output_is_replaced_and_nothing_else_has_its_names(line, capsys):
    plant("notes.txt")
    before = contents()
    assert main(shlex.split(line)) == REPEATED[line]
    written = [path for path, data in contents().items() if before.get(path) != data]
    assert main(shlex.split(line)) == REPEATED[line], capsys.readouterr().err
    assert {path: data for path, data in contents().items() if path in before and path not in written} == {
        path: data for path, data in before.items() if path not in written
    }
    if "--junit" in line or "--out r/" in line:
        return  # those files are named outright
    for path in written:  # so a file that the command learns to write is covered too
        for each in written:
            each.unlink(missing_ok=True)
        plant(path)
        assert main(shlex.split(line)) in (1, 2)
        assert path.read_text() == MARK


def test_a_run_writes_only_the_names_that_it_has_asked_for():
    assert main(["run", "whole.yaml", "--world", "sim", "--out", "o"]) == 0
    assert {path.name for path in Path("o").iterdir()} <= set(run_directory.NAMES)


def test_a_run_may_share_its_folder_but_replaces_no_other_run(capsys):
    assert main(["run", "s.yaml", "--world", "sim", "--out", "."]) == 0
    assert refusal("run s.yaml --world sim --seed 1 --out .", capsys)


def test_a_link_is_not_followed_even_to_own_output(capsys):
    assert main(["export", "r", "--out", "o"]) == 0
    Path("faults.csv").symlink_to("o/faults.csv")
    assert refusal("export r --out .", capsys).startswith("faults.csv: ")


def test_a_named_file_that_is_no_input_is_replaced():
    for line in ("report r --out", "scenario schema --out", "check r --to-format jsonl --out"):
        plant("mine.txt")
        assert main([*line.split(), "mine.txt"]) == 0
        assert Path("mine.txt").read_text() != MARK


def test_a_smallest_scenario_that_the_user_has_edited_stays():
    line = ["run", "slow.yaml", "--shrink", "--jobs", "1"]
    assert main(line) == 1
    (edited,) = Path(".capstan/runs").glob("*/minimal.yaml")
    edited.write_text(MARK)
    assert main(line) == 1
    assert edited.read_text() == MARK
    assert len(list(Path(".capstan/runs").glob("*/minimal.yaml"))) == 2


def test_a_package_replaces_no_other_file(monkeypatch, capsys):
    monkeypatch.setattr("capstan.cli.course.lab_pack.students_wheel", lambda *_: ("capstan.whl", b""))
    plant("capstan.whl")
    assert refusal("lab pack 2", capsys).startswith("capstan.whl: ")


@pytest.mark.parametrize(
    ("call", "name"),
    [
        (lambda: capstan.run("s.yaml", world="sim", out="."), "scenario.yaml"),
        (lambda: capstan.sweep("s.yaml", {"settle": ["1s"]}, out="o"), "o/runs.csv"),
        (lambda: capstan.survive("app.yaml", world="sim", out="o"), "o/application.yaml"),
        (lambda: capstan.Cluster.up("dev", "."), ".capstan/dev/notes.txt"),
    ],
)
def test_python_has_the_same_rule(call, name):
    plant(name)
    before = contents()
    with pytest.raises(UsageError, match=Path(name).name):
        call()
    assert contents() == before


def test_cap_removes_no_cluster_that_only_has_a_name_like_its_own():
    mine, left = (Path(".capstan", name).absolute() for name in ("cap-raft-99999998", "cap-raft-99999999"))
    for each in (mine, left):
        Layout.of(each).make_folders()
    note_maker(left, "cap")
    cap._sweep(mine.parent)
    assert (mine.exists(), left.exists()) == (True, False)


@pytest.mark.parametrize("maker", ["federation", None])
def test_a_wipe_of_a_hub_deletes_only_members_that_are_known_to_be_its_own(maker):
    hub, member = (Layout.of(f".capstan/{name}") for name in ("dev", "east"))
    for each in (hub, member):
        each.make_folders()
    hub.link(member)
    if maker:  # earlier releases noted none
        note_maker(member.root, maker)
    assert main(["down", "--wipe"]) == 0
    assert (hub.root.exists(), member.version.exists(), member.member) == (False, maker is None, "")


def test_old_runs_are_removed_unless_the_user_has_put_a_file_there():
    def make(kind):
        if kind == "answer":
            answer = AnswerFolder(Path(), None)
            answer.write("application.yaml", "", 0o600)
            answer.close()
        else:
            assert main(["run", "s.yaml", "--world", "sim", *(["--vary", "settle=1s"] if kind == "sweep" else [])]) == 0
        folder = max(Path(".capstan/runs").iterdir(), key=lambda path: (path / run_folders.MARK).stat().st_mtime_ns)
        if kind == "run":
            assert main(["export", str(folder)]) == 0
        return folder

    kept = []
    for kind in ("run", "sweep", "answer"):
        make(kind)
        kept.append(make(kind))
        plant(kept[-1] / "notes.txt")
    newest = run_folders.new_folder(Path(".capstan/runs"), "newest")
    run_folders.remove_oldest(Path(".capstan/runs"), runs=0)
    assert {path.name for path in Path(".capstan/runs").iterdir()} == {path.name for path in (*kept, newest)}
