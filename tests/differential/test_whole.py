"""All cases of one seed meet the bars of the comparison with Kubernetes, as `make differential` shows them."""

import sys

import pytest

from tests.differential.__main__ import main
from tests.kubernetes_binaries import require_kubernetes

pytestmark = [pytest.mark.proc, pytest.mark.soak]


@pytest.mark.timeout(3600)
def test_all_sections_meet_the_bars(monkeypatch):
    require_kubernetes("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")
    monkeypatch.setattr(sys, "argv", ["differential", "--seed", "0"])
    assert main() == 0
