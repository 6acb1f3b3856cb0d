"""Words the results of `why --verify` for the page: the headline, a line for each replay, and the command."""

import json
from collections.abc import Mapping
from functools import partial
from typing import Any

from cluster._base.errors import UsageError
from cluster._base.printable import printable
from cluster._entrances.ui.why import Question, ask_cluster
from cluster._experiments.why.answer import Answer, Difference, Replay
from cluster._experiments.why.formats import replay_lines
from cluster._library.connection.cluster_folder import folder
from cluster._library.explanation.why import ask, evidence_in_folder

_CORRECTING = ("withdrawn", "found", "redundant")
"""Only these verdicts change a headline. Otherwise it differs because the cluster has moved on."""


def words_for(question: Question) -> list[str]:
    return ["why", "--verify", "--output=json", *question.arguments()]


def result_of_command(question: Question, status: int, output: bytes, errors: bytes) -> dict[str, Any]:
    """Reads what the command of `words_for` has printed. Raises UsageError if it has refused."""
    if status:
        raise UsageError(_refusal(errors.decode(errors="replace"), status))
    # A user's own host may print while it is replayed. The answer comes last, and indents all of its inner lines.
    data = json.loads(output[output.rfind(b'{\n    "subject"') :])
    return _shown(_worded_part(data), question)


def _refusal(errors: str, status: int) -> str:
    """Notes may come before the command's error."""
    sentences = [line.removeprefix("error: ") for line in errors.splitlines() if line.startswith("error: ")]
    if sentences:
        return sentences[-1]
    return f"the replays have ended with status {status}; `why --verify` in a terminal says more"


def verify_in_this_process(name: str, subject: str, at: float | None) -> dict[str, Any]:
    """Blocks until the replays have ended, so it is only for a browser's worker that has no other work."""
    from cluster._library.explanation.verification import recording_in_folder  # a server does without the simulator

    question, where = ask_cluster(name, subject, at), folder(name)
    recording = partial(recording_in_folder, where)
    return _shown(ask(evidence_in_folder(where), subject, at=question.at, recording=recording), question)


def _shown(answer: Answer, question: Question) -> dict[str, Any]:
    verdicts = [replay.verdict for replay in answer.replays or ()]
    texts = replay_lines(answer)
    may_correct = any(verdict in _CORRECTING for verdict in verdicts)
    return {
        "headline": printable(answer.headline),
        "corrected": may_correct and answer.headline != question.answer.headline,
        "replays": [{"verdict": verdict, "text": text} for verdict, text in zip(verdicts, texts, strict=False)],
        "note": " ".join(texts[len(verdicts) :]),
        "command": question.command("--verify"),
    }


def _worded_part(data: Mapping[str, Any]) -> Answer:
    """Returns as much of the answer as `replay_lines` reads."""
    return Answer(
        data["subject"],
        data["headline"],
        steps=(),
        origin=data["origin"],
        faults=tuple(data["faults"]),
        differences=tuple(Difference(each["wants"], each["has"]) for each in data["differences"]),
        replays=tuple(Replay((), each["verdict"], each["text"]) for each in data["replays"]),
        untried=data["untried"],
    )
