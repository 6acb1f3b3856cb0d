"""The root of an answer is the cause that was planted, and the judge of that refuses other roots."""

import pytest

from capstan.why.answer import Root
from tests.capstan.why.planted.application import Ref
from tests.capstan.why.planted.cause import Field, Injected, Named, Program, Request
from tests.capstan.why.planted.trial import causes_in, judge, play

WEB = Ref("Deployment", "shop", "web")
SECRET = Ref("Secret", "shop", "tls")
CONTAINER = "spec.template.spec.containers[0]"
IMAGE = Root("manifest", "", subject=str(WEB), field=f"{CONTAINER}.image")
FAULT = Root("fault", "", fault="f1")


@pytest.mark.slow
@pytest.mark.costly
@pytest.mark.parametrize("cause", causes_in("mistakes", "faults", "aside"), ids=lambda cause: cause.name)
def test_the_root_is_the_planted_cause(cause, seed):
    trial = play(cause, seed)
    assert not trial.healthy.differences, str(trial.healthy)
    assert trial.verdict == "right", f"{trial.answer}\nroots: {trial.answer.roots}\nright: {trial.right}"


@pytest.mark.parametrize(
    ("roots", "right", "verdict"),
    [
        ([], Field(WEB, CONTAINER), "unknown"),
        ([IMAGE], Field(WEB, CONTAINER), "right"),
        ([IMAGE], Field(WEB, f"{CONTAINER}.imagePullPolicy"), "wrong"),
        ([IMAGE], Field(Ref("Deployment", "tools", "web"), CONTAINER), "wrong"),
        ([Root("manifest", "", subject=str(WEB))], Field(WEB, CONTAINER), "wrong"),
        ([IMAGE], Program(WEB, CONTAINER), "wrong"),
        ([IMAGE], Request(WEB), "wrong"),
        ([Root("manifest", "", subject=str(WEB), other=str(SECRET))], Named(SECRET), "right"),
        ([FAULT], Injected(["f1"]), "right"),
        ([FAULT], Injected(["f2"]), "wrong"),
        ([IMAGE, FAULT], Field(WEB, CONTAINER), "wrong"),
    ],
)
def test_only_the_planted_root_is_right(roots, right, verdict):
    assert judge(roots, [right]) == verdict


def test_a_drain_may_be_named_only_after_the_cause():
    right, drain = [Field(WEB, CONTAINER)], [Injected(["f1"])]
    assert judge([IMAGE, FAULT], right, drain) == "right"
    assert judge([FAULT, IMAGE], right, drain) == "wrong"
