"""On a fixed sample of the suite's cases, Capstan differs from Kubernetes only where known.yaml says so."""

import pytest

from tests.differential import versions
from tests.differential.report import Report
from tests.differential.suite import SECTIONS, Suite
from tests.kubernetes_binaries import require_kubernetes

pytestmark = pytest.mark.proc
SIZE = 0.05


@pytest.fixture(scope="module")
def suite():
    require_kubernetes("etcd", "kube-apiserver")
    with Suite() as running:
        yield running


# How Kubernetes' controllers reach a state depends on timing, so their scenarios run in `make soak` only.
@pytest.mark.soak(section=["create", "update", "status", "read"])
@pytest.mark.parametrize("section", [section for section in SECTIONS if section != "scenario"])
def test_every_difference_is_listed(suite, section):
    report = Report(suite.known)
    for case in suite.cases(0, SIZE, [section]):
        report.add(suite.judge(case))
    assert not report.causes, f"python -m tests.differential --size {SIZE} --only {section}\n{report.differences(20)}"
    assert report.verdicts[True][section]["same"] > 10 * report.set_aside[section], report.figures()


@pytest.mark.soak(sequence=versions.without_a_webhook)
@pytest.mark.parametrize("sequence", versions.SEQUENCES)
def test_versions_and_forms_get_the_same_answers(suite, sequence, tmp_path):
    theirs, ours = versions.Dialogue(suite.kubernetes.server), versions.Dialogue(suite.capstan.server)
    with versions.webhook(tmp_path) as config:
        sequence(theirs, config)
        sequence(ours, config)
    assert ours.answers == theirs.answers != []
