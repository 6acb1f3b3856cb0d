"""Plays cases on both servers, and judges each of them."""

import hashlib
import inspect
import json
import sqlite3
import zlib
from contextlib import ExitStack, closing
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from bench._harness import kubernetes
from tests.differential import settling, upstream
from tests.differential.cases import Answer, Case, Fixture, play
from tests.differential.compare import ASPECTS, Difference, differences
from tests.differential.generated import ENVIRONMENT, Generator
from tests.differential.known import Known, facts_of, load_known
from tests.differential.openapi import Schemas, condense
from tests.differential.ours import Capstan
from tests.differential.patches import patches
from tests.differential.reads import discovery, reads
from tests.differential.requests import requests
from tests.differential.scenarios import CLUSTER, SETTLE, scenarios

SECTIONS = ("create", "update", "status", "patch", "read", "request", "scenario")


@dataclass(frozen=True)
class Result:
    case: Case
    theirs: list[Answer]
    ours: list[Answer]
    differences: list[tuple[Difference, Known | None]]
    """Each difference comes with the entry that excuses it, if there is one."""

    @property
    def is_set_aside(self):
        """Whether Kubernetes itself has failed. A failure of Capstan is never set aside."""
        theirs, ours = (any(answer.status >= 500 for answer in answers) for answers in (self.theirs, self.ours))
        return theirs and not ours

    @property
    def unlisted(self):
        return [difference for difference, entry in self.differences if entry is None]

    def verdict(self, *, excusing):
        """Returns the gravest aspect that differs, or "same"."""
        found = self.unlisted if excusing else [difference for difference, _ in self.differences]
        return min((difference.aspect for difference in found), key=ASPECTS.index, default="same")


class Player:
    """Plays cases on one server. It starts the server when it is first needed, and keeps one fixture at a time."""

    def __init__(self, server):
        self._stack, self._unstarted = ExitStack(), server
        self._fixture, self._failure = Fixture(), None
        self._has_controllers = False

    def close(self):
        self._stack.close()

    @property
    def server(self):
        if self._unstarted is not None:
            self._server, self._unstarted = self._stack.enter_context(self._unstarted), None
            answers = play(self._server, ENVIRONMENT)
            assert all(answer.is_success for answer in answers), answers
        return self._server

    def answers(self, case, is_expected=None):
        """Returns the answers to a case. `is_expected(index, answer)` lets a scenario go on early, if a state is the
        one that the other side has."""
        if case.fixture is not self._fixture:
            play(self.server, self._fixture.teardown)
            self._fixture = case.fixture
            made = zip(case.fixture.setup, play(self.server, case.fixture.setup), strict=True)
            self._failure = next((answer for step, answer in made if step.is_compared and not answer.is_success), None)
        if self._failure is not None:
            return [Answer(0, {"message": f"the fixture was refused: {self._failure.body}"})] * len(case.steps)
        return self._scenario(case, is_expected) if case.section == "scenario" else play(self.server, case.steps)

    def _scenario(self, case, is_expected):
        if not self._has_controllers:
            self._has_controllers = True
            self.server.start_controllers()
            play(self.server, CLUSTER)
        answers = []
        for index, step in enumerate(case.steps):
            if step.method == SETTLE.method:
                expected = is_expected and partial(is_expected, index)
                answers.append(self.server.settle(partial(settling.look, self.server, step.url), expected))
            else:
                # The object in an answer depends on how far the controllers have come.
                (answer,) = play(self.server, [step])
                answers.append(Answer(answer.status, None, answer.warnings) if answer.is_success else answer)
        return answers


class Suite:
    """A context with both servers. Kubernetes' answers are kept in the folder `cache`, if one is given."""

    def __init__(self, cache=None, quiet=15):
        self._cache_folder, self._quiet = cache, quiet

    def __enter__(self):
        with ExitStack() as stack:
            self._cache = None
            if self._cache_folder:
                Path(self._cache_folder).mkdir(parents=True, exist_ok=True)
                file = Path(self._cache_folder, "answers.sqlite")
                self._cache = stack.enter_context(closing(sqlite3.connect(file, timeout=60, isolation_level=None)))
                self._cache.executescript("pragma synchronous=off; create table if not exists kept(key unique, value)")
            self.version, self.known = kubernetes.version(), load_known()
            self.kubernetes = stack.enter_context(closing(Player(upstream.Kubernetes(self._quiet))))
            self.capstan = stack.enter_context(closing(Player(Capstan())))
            self.schemas = Schemas(self.cached("openapi", self._read_openapi))
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._stack.close()

    def cached(self, question, ask):
        if self._cache is None:
            return ask()
        key = hashlib.sha256(repr((self.version, upstream.GATES, ENVIRONMENT, question)).encode()).hexdigest()
        for (value,) in self._cache.execute("select value from kept where key = ?", (key,)).fetchall():
            return json.loads(zlib.decompress(value))
        value = ask()
        self._cache.execute("replace into kept values (?, ?)", (key, zlib.compress(json.dumps(value).encode(), 1)))
        return value

    def _read_openapi(self):
        def get(url):
            return self.kubernetes.server.send("GET", url, {"accept": "application/json"}, b"").body

        groups = [group["versions"] for group in get("/apis")["groups"]]
        paths = ["api/v1", *(f"apis/{version['groupVersion']}" for versions in groups for version in versions)]
        return [condense(get(f"/openapi/v3/{path}")) for path in paths]

    def cases(self, seed, size=1.0, sections=SECTIONS, kinds=()):
        generator = Generator(self.schemas, seed, size)
        # The fixture of a base object costs several requests, so a small sample asks more about fewer of them.
        share = min(1, 4 * size)
        denser = Generator(self.schemas, seed, size / share) if share < 1 else generator
        makers = {"create": generator.creates, "update": denser.updates, "status": denser.statuses}
        makers |= {"patch": partial(patches, denser), "read": partial(reads, denser)}
        if "read" in sections and not kinds:
            yield from discovery(self.schemas)
        for section in (section for section in makers if section in sections):
            for base in generator.bases:
                is_drawn = (
                    section == "create" or generator.rng(section, base["kind"], base["metadata"]).random() < share
                )
                if is_drawn and (not kinds or base["kind"] in kinds):
                    yield from makers[section](base)
        if "request" in sections and not kinds:
            yield from requests()
        if "scenario" in sections and not kinds:  # last, because the controllers then keep running
            yield from scenarios()

    def judge(self, case):
        def is_expected(index, answer):
            return not judged(case, [*ours[:index], answer, *ours[index + 1 :]], ours, self.known).unlisted

        def ask():
            answers = self.kubernetes.answers(case, is_expected)
            assert all(answer.status for answer in answers), f"{case}: {answers}"
            return [[answer.status, answer.body, answer.warnings] for answer in answers]

        ours = self.capstan.answers(case)
        question = (case.fixture, case.steps)
        if case.section == "scenario":  # the answers also depend on the nodes and their kubelets
            question += (CLUSTER, inspect.getsource(settling))
        theirs = [Answer(*each) for each in self.cached(question, ask)]
        return judged(case, theirs, ours, self.known)


def judged(case, theirs, ours, known):
    found = []
    for difference in differences(case, theirs, ours):
        facts = facts_of(case, difference, " ".join(message_of(each[difference.step]) for each in (theirs, ours)))
        found.append((difference, next((entry for entry in known if entry.covers(facts)), None)))
    return Result(case, theirs, ours, found)


def message_of(answer):
    """Returns the warnings of an answer, and its message if it is an error."""
    error = answer.body.get("message", "") if isinstance(answer.body, dict) else str(answer.body)
    return "; ".join(filter(None, ["" if answer.is_success else error, *answer.warnings]))
