"""Feeds the clients of a workload with the operations that a program of the user draws.

One process serves all clients. It gets ahead of them only as far as its pipe holds, so it may go on for ever.
"""

import asyncio
from collections.abc import Callable
from contextlib import closing
from typing import Any

from capstan.checkers.validity.own_clients import GENERATORS
from capstan.execution.user_programs.program_start import start_program
from capstan.execution.user_programs.user_program import GLANCE, ProgramError, UserProgram
from capstan.scenario.model import OwnClient, Program
from capstan.scenario.sections import WORKLOADS
from capstan.scenario.workloads.own_client import option_of
from capstan.workloads import append, register
from capstan.workloads.client import Perform, WorkloadClient
from capstan.workloads.generated import LineReader
from capstan.workloads.own.operations import Request, send
from capstan.workloads.own.protocol import describe_line
from capstan.workloads.own.values import ProtocolError
from cluster.base.errors import StatusError

MOST_FINAL = 100_000
"""Lines of final operations. A program that writes more is taken for one that never ends."""


class Generator:
    """The generator of the workload to which the client `first` belongs. `abort` is called when it cannot go on."""

    def __init__(self, first: WorkloadClient, abort: Callable[[], None]) -> None:
        self.final: list[Request] = []
        self._first, self._context, self._workload, self._abort = first, first.context, first.workload, abort
        self._within = (self._workload.client or OwnClient()).within
        self._reader = LineReader(self._workload, first.key_ending_in)
        self._program: UserProgram | None = None
        self._ahead: list[Request] = []
        self._report: dict[str, Any] = {}

    async def start(self) -> None:
        """Draws the final operations and the first line, so that most mistakes show early. Raises StatusError."""
        workload = self._workload
        assert workload.generator is not None
        self._context.hub.log.finals.setdefault(GENERATORS, {})[workload.name or workload.type] = self._report
        field = "final"
        try:
            if workload.final:
                with closing(self._launch(workload.final)) as program:
                    self.final = await self._all(program)
            field, self._program = "generator", self._launch(workload.generator)
            self._ahead = await self._next(self._program)
        except ProgramError as error:
            raise StatusError("Invalid", self._give_up(field, error)) from None

    def _launch(self, program: Program) -> UserProgram:
        workload = self._workload
        given = {
            "seed": self._context.rng(f"generator/{self._first.name}").getrandbits(32),
            "clients": workload.clients,
            "keys": workload.keys,
            "options": {name: option_of(workload, name) for name in WORKLOADS[workload.type].options},
            "prefix": self._first.key_ending_in(""),
        }
        return start_program(program, self._context.scenario, given)

    async def _all(self, program: UserProgram) -> list[Request]:
        found, now = [], self._context.log.now
        end = now() + self._within
        while requests := await self._next(program):
            found += requests
            if len(found) > MOST_FINAL or now() > end:
                raise ProgramError(f"it must end within {self._within:g} s and {MOST_FINAL} operations")
        return found

    async def _next(self, program: UserProgram) -> list[Request]:
        """Returns the requests of the next line, or none at the end. Raises ProgramError."""
        # The simulator's clock stands still during the wait, so the program's speed cannot change the run.
        is_simulated, now = self._context.environment.name == "sim", self._context.log.now
        end = now() + self._within
        while (line := program.line(self._within if is_simulated else 0)) is None and not program.has_ended:
            if is_simulated or now() >= end:
                raise ProgramError(f"it wrote no line for {self._within:g} s; it may not flush its output")
            await asyncio.sleep(GLANCE)
        if line is None:
            if not program.lines:
                raise ProgramError("it ended without an operation")
            return []
        try:
            return self._reader.requests(line)
        except ProtocolError as error:
            raise ProgramError(describe_line(program.lines, line, str(error))) from None

    async def generate(self, client: WorkloadClient, perform: Perform) -> None:
        assert self._program is not None
        while not self._report:
            requests, self._ahead = self._ahead, []
            began = self._context.log.now()
            try:
                requests = requests or await self._next(self._program)
            except ProgramError as error:
                self._give_up("generator", error)
            except asyncio.CancelledError:
                if self._context.log.now() - began > self._workload.timeout:
                    self._give_up("generator", ProgramError(f"it wrote no line after {began:.1f} s"))
                raise
            if not requests:
                self._report.setdefault("ended", began)
            if client.schedule is not None:  # the wait for a slow generator is no outage of the system
                client.schedule.due += self._context.log.now() - began
            for request in requests:
                await client.wait_turn()
                await send(client, perform, request)

    async def run_on_store(self, client: WorkloadClient) -> None:
        await self.generate(
            client, (register.on_store if self._workload.type == "register" else append.on_store)(client)
        )

    def _give_up(self, field: str, error: ProgramError) -> str:
        place = f"{self._workload.place}: {field}"
        problem: str = self._report.setdefault("problem", f"{place}: {error}")
        self._context.log.fail(problem, f"{place} has failed")
        self._abort()
        return problem

    def close(self) -> None:
        if self._program is not None:
            self._program.close()
