"""Keeps an answer from claiming more than a record with gaps can show, such as one that a full disk has left."""

from collections.abc import Mapping
from dataclasses import replace

from capstan.why.answer import Answer
from capstan.why.chain import State
from capstan.why.conclusion import answer_of

CAVEAT = "Records were dropped, as on a full disk, so this answer may be outdated or lack causes."


def cautious_answer(subject: str, state: State, machines: Mapping[str, str]) -> Answer:
    """Keeps what has happened, and leaves out that nothing has happened since, which only a whole record shows."""
    answer = answer_of(subject, state, machines)
    is_about_latest_change = state.is_settled or answer.origin == "start"
    if is_about_latest_change and not answer.differences:
        answer = answer_of(subject, replace(state, history=(), consequences=(), latest=""), machines)
    return replace(answer, headline=f"{answer.headline} {CAVEAT}")
