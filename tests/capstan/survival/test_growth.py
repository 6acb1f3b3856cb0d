"""The work around the simulation grows no faster than the application. Calls are counted, since times vary."""

import cProfile

import pytest
import yaml

from capstan.survival.application.intake import take_in
from capstan.survival.application.options import Options
from capstan.survival.application.request_kinds import candidates, choose_services
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import stage_for
from capstan.survival.application.yaml_files import to_yaml
from capstan.survival.causes.kinds.budgets import NoDisruptionBudget
from capstan.survival.causes.kinds.subject import Subject
from capstan.survival.patches.editor import Editor
from capstan.survival.patches.mending import Wish
from capstan.survival.sources.reading import Sources
from cluster.base.documents.dumper import Dumper
from tests.capstan.survival.applications import deployment, service


def from_file_to_diff(file):
    sources = Sources([str(file)])
    app, _ = take_in(sources.read())
    questions = {each.ref: candidates(app, each, "sim")[0] for each in choose_services(app, ())[0]}
    setup = Setup(app, stage_for(app, Options(), "staged.yaml"), Options(), questions)
    sources.output.file("staged.yaml", to_yaml(*setup.stage.objects))
    wishes = [Wish(ref.name, ref, NoDisruptionBudget().mend(Subject(setup, ref)).patches) for ref in app.workloads]
    assert Editor(sources, app).draft(wishes).diff.count("PodDisruptionBudget") == len(app.workloads)


@pytest.mark.slow
def test_five_times_the_services_take_five_times_the_calls(tmp_path):
    calls, file = [], tmp_path / "app.yaml"
    for size in (1, 6, 30):  # the first fills the caches
        file.write_text(to_yaml(*(make(f"web-{number}") for number in range(size) for make in (deployment, service))))
        with cProfile.Profile() as profile:
            from_file_to_diff(file)
        calls.append(sum(entry.callcount for entry in profile.getstats()))
    assert calls[2] < 5.1 * calls[1]


@pytest.mark.parametrize("text", ["y", "1e3", "", "a\nb\n", "ä", "\U0001f600", "\ud800", "a \n" * 80, "word " * 80])
def test_the_fast_dumper_writes_what_the_plain_one_does(text):
    data = {"data": {"key": text}}
    assert to_yaml(data) == yaml.dump(data, Dumper=Dumper, allow_unicode=True, width=120)
