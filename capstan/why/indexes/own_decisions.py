"""The decisions of the user's own hosts, by host and subject. A question about one is written HOST/SUBJECT."""

import difflib
from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from operator import attrgetter

from capstan.why.indexes.decisions import Noted
from capstan.why.indexes.own_messages import Moment, order_of
from cluster.base.errors import UsageError
from cluster.base.printable import printable
from cluster.journal.decisions import own_words


def question_of(noted: Noted) -> str:
    return f"{noted.host}/{own_words.as_stated(noted.decision)[1]}"


class OwnDecisions:
    def __init__(self, decisions: Iterable[Noted]) -> None:
        self.all = [noted for noted in decisions if own_words.is_own(noted.decision)]
        self._of_host: dict[str, list[Noted]] = {}
        self._of_question: dict[str, list[Noted]] = {}
        for noted in self.all:
            self._of_host.setdefault(noted.host, []).append(noted)
            self._of_question.setdefault(question_of(noted), []).append(noted)

    def is_about_one(self, question: str) -> bool:
        host, slash, _ = question.partition("/")
        return bool(slash) and host in self._of_host

    def questions_about(self, subject: str) -> list[str]:
        return [question for question in self._of_question if question.partition("/")[2] == subject]

    def last_of_host(self, host: str, at: float) -> Noted | None:
        return _last(self._of_host.get(host, []), at)

    def last(self, question: str, at: float) -> Noted | None:
        """Raises UsageError, with the nearest questions, if the host has never decided about that subject."""
        if question not in self._of_question:
            host = question.partition("/")[0]
            asked = [each for each in self._of_question if each.startswith(f"{host}/")]
            near = difflib.get_close_matches(question, asked, n=4, cutoff=0)
            raise UsageError(f"nothing is recorded about {question!r}", remedy=printable(f"ask {', '.join(near)}"))
        return _last(self._of_question[question], at)

    def about_same_subject(self, noted: Noted, sender: str, order: int) -> Noted | None:
        """Returns the sender's last decision about the same subject before its event with that `order`."""
        subject = own_words.as_stated(noted.decision)[1]
        decisions = self._of_question.get(f"{sender}/{subject}", [])
        place = bisect_left(decisions, order, key=_order)
        return decisions[place - 1] if place else None

    def before(self, moment: Moment) -> Noted | None:
        """Returns the host's last decision before a moment that has an order, if it has made one in the same boot."""
        decisions = self._of_host.get(moment.host, [])
        place = bisect_left(decisions, moment.order, key=_order)
        if not place or moment.order >= order_of(decisions[place - 1].boot + 1, 0):
            return None
        return decisions[place - 1]

    def around(self, host: str, subject: str, at: float) -> tuple[Noted | None, Noted | None]:
        """Returns the host's last decision about an object up to that time, and its first one afterwards."""
        decisions = self._of_question.get(f"{host}/{subject}", [])
        place = bisect_right(decisions, at, key=attrgetter("time"))
        return _last(decisions, at), decisions[place] if place < len(decisions) else None


def _order(noted: Noted) -> int:
    return order_of(noted.boot, noted.lamport)


def _last(decisions: list[Noted], at: float) -> Noted | None:
    place = bisect_right(decisions, at, key=attrgetter("time"))
    return decisions[place - 1] if place else None
