"""Concludes from a container's manifest how it behaves, and says what of that is a guess."""

import math
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache

from nodes.container_model.manifest import Handler, Manifest
from nodes.container_model.servers import Server, server_of
from nodes.container_model.shell import SHELLS, Outcome, Surroundings, follow
from nodes.container_model.syntax import NotFollowedError
from nodes.images.entry_point import entry_point, is_absent

GREETING = ("echo", "Hello from Capstan!")
TERMINATED = 143


@dataclass(frozen=True, slots=True)
class Model:
    """How a container behaves.

    It ends with `exit_code` after `seconds`, or never if that is None. SIGTERM ends it with `stop_code`. The command
    line `argv` writes its log. `guess` says what is not known of its program and what is assumed. With `is_opaque`,
    nothing is known of its ports, and it answers on all but the `foreign_ports` of its neighbours."""

    seconds: float | None = None
    exit_code: int = 0
    stop_code: int = 0
    argv: tuple[str, ...] = ()
    server: Server | None = None
    guess: str = ""
    is_opaque: bool = False
    foreign_ports: frozenset[int] = frozenset()

    def may_listen(self, port: int) -> bool:
        if self.is_opaque:
            return port not in self.foreign_ports
        return self.server is not None and self.server.port == port

    def answers(self, probe: Handler) -> bool | None:
        """Returns whether it lets a network probe succeed, or None if that is not known."""
        if not self.may_listen(probe.port):
            return False
        return None if self.server is None else self.server.answers(probe)


@lru_cache(maxsize=1024)
def model_of(manifest: Manifest) -> Model:
    entry = entry_point(manifest.image, manifest.command, manifest.args)
    if manifest.own_image or is_absent(manifest.image):
        argv = (*manifest.command, *manifest.args)
        model = _of_command(manifest, argv) if argv else None
        if model is None or (model.guess and not manifest.command):
            return _assumed(manifest, "this image")
        return replace(model, guess=model.guess or "this image, and assumes that its command does what it usually does")
    if entry.kind == "command":
        return _of_command(manifest, entry.argv)
    if entry.image == "hello-world":
        return Model(0.0, argv=GREETING)
    try:
        server = server_of(entry, manifest)
    except NotFollowedError as error:
        return _assumed(manifest, str(error))
    return Model(0.0, 1) if server is None else Model(server=server)


def _of_command(manifest: Manifest, argv: tuple[str, ...]) -> Model:
    if manifest.input and len(argv) == 1 and argv[0].rpartition("/")[2] in SHELLS:
        if manifest.input == "open":
            return Model(stop_code=TERMINATED)
        return Model(0.0, guess="what is typed into its shell, and assumes that it ends with 0")
    outcome = follow(argv, surroundings(manifest))
    if outcome.not_followed:
        return replace(_assumed(manifest, outcome.not_followed, outcome.seconds), argv=argv)
    return Model(None if outcome.seconds == math.inf else outcome.seconds, outcome.status, TERMINATED, argv)


def _assumed(manifest: Manifest, what: str, seconds: float = 0.0) -> Model:
    if manifest.must_end:
        return Model(seconds, guess=f"{what}, and assumes that the container ends with 0", is_opaque=True)
    # A sidecar that answered in the place of the server would hide that the server has stopped.
    taken = {port for each in manifest.neighbours for port in _served_ports(each)} - {*manifest.ports}
    ports = "every port that no other container claims" if taken else "every port"
    guess = f"{what}, and assumes that the container runs until it is stopped and answers on {ports}"
    return Model(guess=guess, is_opaque=True, foreign_ports=frozenset(taken))


def _served_ports(manifest: Manifest) -> tuple[int, ...]:
    model = model_of(manifest)
    return manifest.ports if model.is_opaque else (model.server.port,) if model.server else ()


def surroundings(manifest: Manifest, env: Mapping[str, str] | None = None) -> Surroundings:
    return Surroundings(manifest.variables if env is None else env, manifest.writable, manifest.working_dir)


@lru_cache(maxsize=1024)
def outcome_of(manifest: Manifest, command: tuple[str, ...]) -> Outcome:
    """Returns what the command of a probe or a hook does in the container."""
    return follow(command, surroundings(manifest)) if command else Outcome(0.0, 0, (), "an empty command")


def guesses(manifest: Manifest, stated: Iterable[str] | None = None) -> str:
    """Returns a sentence about all that the simulator guesses of a container, or "" if it guesses nothing.

    If the user has stated how its image behaves, `stated` has the command lines for which they gave an answer."""
    found = list(_guesses(manifest, None if stated is None else frozenset(stated)))
    return "the simulator does not know " + "; nor ".join(found) if found else ""


def about(container: str, image: str, guess: str) -> str:
    """Returns the text of the Event and of the note. capstan/checkers/validity/stand_ins.py finds the image in
    it."""
    return f'container "{container}" with image "{image}": {guess}'


def _guesses(manifest: Manifest, stated: frozenset[str] | None) -> Iterator[str]:
    model = model_of(manifest)
    neighbours = [model_of(each) for each in manifest.neighbours]
    if stated is None and model.guess:
        yield model.guess
    if stated is None and model.server and any(n.server and n.server.port == model.server.port for n in neighbours):
        yield f"which of the pod's containers gets port {model.server.port}, and assumes that all of them run"
    for handler in manifest.handlers:
        if handler.kind == "exec":
            is_stated = " ".join(handler.command) in (stated or ())
            what = "" if is_stated else outcome_of(manifest, handler.command).not_followed
        elif stated is not None or model.is_opaque:
            continue
        elif handler.host:
            what = f"what answers at {handler.host}"
        else:
            # A neighbour of which nothing is known has a guess of its own, which covers its ports.
            answers = [each.answers(handler) for each in (model, *neighbours) if not each.is_opaque]
            what = f"what port {handler.port} answers" if None in answers and True not in answers else ""
        if what:
            yield f"{what} in its {handler.field}, and assumes that this succeeds"
