"""What completion offers without a running cluster. tests/proc/test_completion.py has the shells and a cluster."""

import pytest

from capstan.cli.completion import offers
from capstan.cli.main import cli, main
from capstan.cli.typed_line import read_line
from cluster.base.files.state_search import ROOT_VARIABLE
from tests.capstan.cli.test_help import paths


@pytest.fixture
def complete(tmp_path, monkeypatch, capsys):
    for name in ("east", "a b", "$(x)"):
        (tmp_path / "shop/.capstan" / name).mkdir(parents=True)
        (tmp_path / "shop/.capstan" / name / "cluster.json").write_text("damaged")
    (tmp_path / "shop/docs").mkdir()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(ROOT_VARIABLE, str(tmp_path))

    def run(line):
        assert main(["completion", "bash", f"--line=capstan {line}"]) == 0
        out, err = capsys.readouterr()
        assert err == ""
        return [row.partition("\t")[0] for row in out.splitlines()]

    return run


@pytest.mark.parametrize(
    ("line", "offered"),
    [
        ("pow", "words poweroff poweron"),
        ("store member re", "words remove replace"),
        ("help store ba", "words backup"),
        ("nonsense ", "words"),
        ("down --", "words --wipe --cluster --help"),
        ("status --n", "words"),
        ("exec web --s", "words"),
        ("exec web -- --c", "words"),
        ("delete --cascade f", "words foreground"),
        ("run --world=", "words --world=sim --world=proc"),
        ("survive --faults kill,ha", "words kill,hang"),
        ("-C shop/docs get --cluster ", "words east"),
        ("-C shop get --cluster e", "words east"),
        ("-C ", "folders"),
        ("apply -f ", "files"),
        ("image load ", "files"),
        ("run --seed 3 minority-with-l", "files minority-with-leader"),
        ("kill 'leader:st", "words leader:store"),
        ("isolate re", "words"),
        ("partition re", "words rest"),
        ("get -n x deploym", "words deployments"),
        ("rollout status s", "words statefulset/"),
        ("logs ", "words"),
        ("-C shop heal --cluster east ", "words"),
        ("get pods --cluster a/b ", "words"),
        ("-C nowhere get ", ""),
    ],
)
def test_what_is_offered(line, offered, complete):
    assert complete(line) == offered.split()


def test_every_row_of_the_tables_is_for_a_parameter_that_exists():
    known = set()
    for line in (read_line(cli, path) for path in paths()):
        known |= {name for option in line.known_options() for name in option.opts}
        known |= {line.name, *(f"{line.name} {each.name.upper()}" for each in line.command.params)}
    assert {*offers.SOURCES, *offers.PATHS} - known == set()
