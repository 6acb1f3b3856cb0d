"""A stage is a service on the stand-in for Raft, on which a case costs a small part of one with a real Raft."""

from collections.abc import Sequence
from typing import Any

from capstan.course.labs.shells.crowd import COMMIT_SECONDS
from capstan.course.labs.shells.faulty_crowd import FaultyCrowdShell, Report
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.member import member_names
from capstan.course.labs.trials.service import PATIENCE, Operations, brief
from capstan.course.labs.trials.shards import GROUPS
from capstan.history.record import Recorder

Operation = list[Any]
REST = COMMIT_SECONDS / 10
"""This time passes after each step, since an operation that begins at the moment of an answer may precede it."""


class Stage:
    """A stage starts new hosts in the shell, and keeps the history of their operations. Only lab 15 has `owners`."""

    def __init__(
        self, sim: Simulation, shell: FaultyCrowdShell, operations: Operations, owners: Sequence[str] = ()
    ) -> None:
        self.sim, self.shell, self.operations, self.owners = sim, shell, operations, list(owners)
        self.groups = {
            group: [f"{group}-{name}".lstrip("-") for name in member_names(sim)]
            for group in (GROUPS if owners else [""])
        }
        self.servers = [name for names in self.groups.values() for name in names]
        self.leaders = {group: sim.rng.choice(names) for group, names in self.groups.items()}
        self.clients: list[str] = []
        """These are all clients that have ever started."""
        self.waiting: dict[str, tuple[int, Operation]] = {}
        """Each waiting client has the number of its operation in the history, and that operation."""
        self.results: dict[str, Any] = {}
        self.narrates = True
        """While this is true, each operation and its result are steps of the case."""
        self.report = Report(0.0, [], 0, "")
        self._start = sim.now
        sim.history = Recorder()
        module = "shards" if owners else "kv"
        shell.start(dict(sim.solution.files), sim.solution.lab.imports, module, self.groups, sim.rng.getrandbits(32))
        if owners:
            shell.publish(self.owners, [], 0.0)
        for leader in self.leaders.values():
            shell.lead(leader, [], True)

    def join(self) -> str:
        name = f"client-{len(self.clients)}"
        self.clients.append(name)
        self.shell.join(name, self.sim.rng.getrandbits(64))
        return name

    def crash(self, client: str) -> None:
        self.sim.scene(f"{client} crashes, and never returns")
        self.waiting.pop(client, None)
        self.shell.crash(client)

    def lead(self, group: str, leader: str, restarted: Sequence[str] = (), *, keeps_pending: bool = True) -> None:
        self.leaders[group] = leader
        self.shell.lead(leader, list(restarted), keeps_pending)

    def move(self, moves: dict[int, str], late: Sequence[str] = (), seconds: float = 0.0) -> None:
        """Publishes the next configuration, which the `late` hosts get after so many seconds."""
        self.owners = [moves.get(shard, group) for shard, group in enumerate(self.owners)]
        self.shell.publish(self.owners, list(late), seconds)

    def begin(self, client: str, operation: Operation) -> None:
        if self.narrates:
            self.sim.scene(f"{client} begins {brief(operation)}")
        self.waiting[client] = self.operations.record_call(client, operation), operation
        self.shell.begin(client, operation)

    def proceed(
        self, seconds: float, awaited: Sequence[str] = (), *, until_caught: bool = False, rest: float = REST
    ) -> None:
        """Lets time pass, but only until the `awaited` clients have their answers or the fault begins."""
        self.report = self.shell.proceed(seconds, list(awaited), until_caught, rest)
        for answer in self.report.answers:
            self.sim.now = self._start + answer.time
            self._answered(answer.client, answer.result)
        self.sim.now = self._start + self.report.now

    def await_answers(self, rule: str = "answers-resume") -> None:
        if self.waiting:
            self.proceed(PATIENCE, list(self.waiting))
        for client, (_, operation) in self.waiting.items():
            text = f"{client} still waits for the answer to {brief(operation)}"
            self.sim.insist(False, rule, text, f"no answer in {PATIENCE:g} s")

    def call(self, client: str, operation: Operation, rule: str = "answers-resume") -> Any:
        self.begin(client, operation)
        self.await_answers(rule)
        return self.results[client]

    def _answered(self, client: str, result: Any) -> None:
        number, operation = self.waiting.pop(client, (0, []))
        if self.narrates:
            step = f"{client} begins {brief(operation)}"
            if self.sim.scenes[-1:] == [step]:
                self.sim.scenes[-1] += f", and gets {brief(result)}"
            else:
                self.sim.scene(f"{client} gets {brief(result)} for {brief(operation)}")
        self.operations.judge_answer(client, operation, result)
        self.operations.record_answer(number, operation, result)
        self.results[client] = result
