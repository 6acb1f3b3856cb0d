"""One run of a simulation from its seed, with the log of its inputs and the files that it writes."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

from cluster._base.durable import replace_file
from cluster._library.connection.session import SPEC, SPEC_COPY
from cluster._library.simulation import input_log
from cluster._library.simulation.files import INPUTS, Settings
from cluster._library.simulation.input_log import Input
from cluster._library.simulation.server.recorder import FOLDERS, Recorder
from cluster._library.simulation.server.simulation import SERVER, Simulation
from cluster._world.journal import Record
from cluster._world.proc.layout import Layout
from cluster._world.proc.supervisor.control_protocol import Message
from cluster._world.wire import pack, unpack

_STRIDE = 1.0
"""Simulated seconds of a repetition whose records are in memory together."""
_DIGITS = 8


class Timeline:
    def __init__(self, layout: Layout, settings: Settings) -> None:
        self.simulation = Simulation(settings.seed)
        self.recorder = Recorder(layout, settings.log_level)
        self.differs_since: float | None = None
        """The time of the first input before which a repetition has not done what the original did."""
        self._root = layout.root
        self._unwritten = bytearray()
        self._log_size = 0

    def submit(self, sender: int, message: Message) -> Sequence[Record]:
        """Logs an input and applies it. Returns the records that it has led to."""
        message = unpack(pack(message))  # a repetition gets lists where this has tuples
        self._unwritten += input_log.encode(Input(self.simulation.now, sender, message, self._short_digest()))
        self.simulation.apply(sender, message)
        return self._record()

    def advance(self, until: float) -> Sequence[Record]:
        """Advances the simulation, and returns the new records."""
        self.simulation.advance(until)
        return self._record()

    def _record(self) -> Sequence[Record]:
        records = self.simulation.records.copy()
        self.simulation.records.clear()
        self.recorder.add(records)
        self.recorder.add_fault_notes(self.simulation.take_fault_notes())
        return records

    def _short_digest(self) -> str:
        return self.recorder.digest()[:_DIGITS]

    # ── files ────────────────────────────────────────────────────────────────────────────────────────────────

    def flush(self) -> None:
        """Inputs that a full disk does not take stay in memory, since going back needs them all."""
        self.recorder.flush()
        try:
            self.write_inputs()
        except OSError as error:
            self.recorder.error = str(error)

    def write_inputs(self) -> None:
        """Raises OSError."""
        if self._unwritten:
            with (self._root / INPUTS).open("ab") as log:
                log.truncate(self._log_size)  # a failed write may have left half an input
                log.write(self._unwritten)
            self._log_size += len(self._unwritten)
            self._unwritten.clear()

    def close_files(self) -> list[Path]:
        """Writes all that is pending, and returns the files that belong to the present moment."""
        self.flush()
        self.recorder.close_files()
        return [*self._written(), self._root / SPEC, self._root / SPEC_COPY]

    def remove_files(self) -> None:
        self.recorder.close_files()
        for path in self._written():
            path.unlink()

    def _written(self) -> list[Path]:
        return [path for folder in FOLDERS for path in sorted((self._root / folder).iterdir())]

    # ── repeating ────────────────────────────────────────────────────────────────────────────────────────────

    def repeat(self, source: Path, until: float, *, is_whole: bool) -> Iterator[None]:
        """Goes on with the inputs of a log that begins as this one's own, and yields whenever time has passed.

        It ends at `until`, before the inputs of that instant unless it `is_whole`. Those at 0 start the cluster."""
        _copy_beginning(source, self._root / INPUTS, self._log_size)
        for entry in input_log.read(source, self._log_size + len(self._unwritten)):
            if entry.time >= until and entry.time > 0 and not is_whole:
                break
            yield from self._pass_time(entry.time)
            if self.differs_since is None and entry.digest != self._short_digest():
                self.differs_since = entry.time
            self.submit(entry.sender, entry.message)
            self._drop_outputs()
        yield from self._pass_time(until)

    def _pass_time(self, until: float) -> Iterator[None]:
        while self.simulation.now < until and not self.simulation.failure:
            self.advance(min(until, self.simulation.now + _STRIDE))
            self._drop_outputs()
            yield

    def _drop_outputs(self) -> None:
        """No program listens to a repetition. It only writes the cluster's file again, as a program has done."""
        for number, message in self.simulation.outputs:
            for name in (SPEC, SPEC_COPY) if number == SERVER and message["op"] == "spec" else ():
                replace_file(self._root / name, message["data"], sync=False)
        self.simulation.outputs.clear()


def _copy_beginning(source: Path, target: Path, size: int) -> None:
    with source.open("rb") as old, target.open("wb") as new:
        while data := os.read(old.fileno(), min(size - new.tell(), 1 << 20)):
            new.write(data)
