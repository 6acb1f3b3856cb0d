"""Answers of a cluster whose disk has been full. The browser's page has the whole cluster in this process."""

import errno

import pytest

from capstan.why.dropped_records import CAVEAT
from cluster.proc.journal import Journal
from cluster.proc.reason_files import ReasonFile
from tests.capstan.browser.tab import opened

pytestmark = pytest.mark.slow


def no_space(*arguments):
    raise OSError(errno.ENOSPC, "No space left on device")


def test_an_answer_names_no_latest_change_after_records_were_dropped(tmp_path, monkeypatch):
    with opened(tmp_path) as tab:
        tab.ask("open")
        for line in ("time stop", "create deployment web --image nginx --replicas 3", "time step 3s"):
            tab.type(line)
        assert CAVEAT not in tab.type("why deployment/web")
        with monkeypatch.context() as full:
            full.setattr(Journal, "_write", no_space)
            full.setattr(ReasonFile, "append", no_space)
            tab.type("poweroff worker-1")
            tab.type("time step 70s")
            during = tab.type("why deployment/web")
        tab.type("time step 1s")
        after, of_leader = tab.type("why deployment/web"), tab.type("why leader:scheduler")
    assert during.strip() == after.strip() == f"All is as wanted: Deployment web has 3 of 3 pods ready. {CAVEAT}"
    assert of_leader.strip().endswith(f"is the leading scheduler. {CAVEAT}")
