"""A proof rests on what the patched application's runs show, and not on what the patch was meant to do."""

import pytest

from capstan.survival.causes.kinds import CAUSES
from capstan.survival.causes.kinds.kind import Mend
from tests.capstan.survival.applications import HASTY, application, deployment, service, survive

pytestmark = pytest.mark.slow


def test_a_patch_that_leaves_its_cause_has_not_helped(tmp_path, monkeypatch):
    # For this cause it is enough that it has gone, so the equal harm alone would not decide.
    kind = CAUSES["no-graceful-shutdown"]
    assert kind.gain

    def mend_nothing(self, it):
        return Mend("Keep fewer revisions.", (it.patch({"revisionHistoryLimit": 3}),))

    monkeypatch.setattr(type(kind), "mend", mend_nothing)
    (finding,) = survive(application(deployment(container=HASTY), service()), tmp_path, "delete").flaws
    assert (finding.cause, finding.proof.helped) == (kind.key, False)
