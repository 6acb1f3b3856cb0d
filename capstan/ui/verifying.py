"""Words the results of `why --verify` for the page: the headline, a line for each replay, and the command."""

from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple, TypedDict

from capstan.connection.cluster_folder import folder
from capstan.ui.why import Question, ask_cluster
from capstan.why.answer import Answer
from capstan.why.formats import replay_lines
from capstan.why.gathering.why import ask, evidence_in_folder
from capstan.why.subjects import as_typed
from cluster.base.printable import printable

_CORRECTING = ("withdrawn", "found", "redundant")
"""Only these verdicts change a headline. Otherwise it differs because the cluster has moved on."""


class Request(NamedTuple):
    """What another process needs to verify a `Question`. `run` is the folder of a run, or "" for a cluster."""

    subject: str
    at: float | None
    cluster: str
    run: str


class Verification(TypedDict):
    """The headline after the replays, the `verdict` and the `text` of each replay, and a note on what was not tried."""

    headline: str
    replays: list[dict[str, str]]
    note: str


def request_for(question: Question) -> Request:
    return Request(as_typed(question.answer.subject), question.at, question.cluster, str(question.run or ""))


def verification_of(answer: Answer, masked: Callable[[str], str] = str) -> Verification:
    """Takes an answer that replays have verified. Each of its texts passes through `masked`."""
    verdicts = [replay.verdict for replay in answer.replays or ()]
    texts = [masked(text) for text in replay_lines(answer)]
    return {
        "headline": masked(answer.headline),
        "replays": [{"verdict": verdict, "text": text} for verdict, text in zip(verdicts, texts, strict=False)],
        "note": " ".join(texts[len(verdicts) :]),
    }


def shown(verification: Verification, question: Question) -> dict[str, Any]:
    """Returns what the page gets, which also says whether the replays have corrected the first answer."""
    may_correct = any(replay["verdict"] in _CORRECTING for replay in verification["replays"])
    return {
        **verification,
        "headline": printable(verification["headline"]),
        "corrected": may_correct and verification["headline"] != question.answer.headline,
        "command": question.command("--verify"),
    }


def verify_in_this_process(name: str, subject: str, at: float | None) -> dict[str, Any]:
    """Blocks until the replays have ended, so it is only for a browser's worker that has no other work."""
    from capstan.why.gathering.verification import recording_in_folder  # a server does without the simulator

    question, where = ask_cluster(name, subject, at), folder(name)
    recording = partial(recording_in_folder, where)
    answer = ask(evidence_in_folder(where), subject, at=question.at, recording=recording)
    return shown(verification_of(answer), question)
