"""One run of a simulation from its seed, with the log of its inputs and the files that it writes."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from capstan.connection.cluster_folder import SPEC, SPEC_COPY
from capstan.simulation import input_log
from capstan.simulation.bursts import Bursts
from capstan.simulation.commands import Cut, has_begun_before
from capstan.simulation.files import INPUTS, Settings
from capstan.simulation.input_log import MARK, Input
from capstan.simulation.server.own_code import Loaded
from capstan.simulation.server.recorder import FOLDERS, Recorder
from capstan.simulation.server.simulation import SERVER, Simulation
from cluster.base.files.durable import private_opener, replace_file
from cluster.base.files.listing import entries
from cluster.base.user_sources import take_sources
from cluster.bus.wire import pack, unpack
from cluster.journal.records import Record
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import Message

_STRIDE = 1.0
"""Simulated seconds of a repetition whose records are in memory together."""
_DIGITS = 8
_MARK_EVERY = 1.0
"""Simulated seconds after which a cluster that runs the user's code logs its digest, even if it gets no input."""


class Timeline:
    def __init__(self, layout: Layout, settings: Settings) -> None:
        self.simulation = Simulation(settings.seed, settings.plays)
        self.recorder = Recorder(layout, settings.log_level)
        self.differs_since: float | None = None
        """The time of the first input before which a repetition has not done what the original did."""
        self.position = 0
        """The number of inputs so far."""
        self.loaded: list[Loaded] = []
        self.bursts = Bursts()
        self.before_burst: Callable[[], None] = lambda: None
        self._versions: dict[str, str] = {}
        self._logged_at = 0.0
        self._root = layout.root
        self._unwritten = bytearray()
        self._log_size = 0
        take_sources()  # those of an earlier timeline

    def submit(self, sender: int, message: Message) -> Sequence[Record]:
        """Logs an input and applies it. Returns the records that it has led to."""
        message = unpack(pack(message))  # a repetition gets lists where this has tuples
        if self.bursts.follow(self.position, self.simulation.now, message):
            self.before_burst()
        self._unwritten += input_log.encode(Input(self.simulation.now, sender, message, self._short_digest()))
        self.position, self._logged_at = self.position + 1, self.simulation.now
        if message["op"] != MARK:
            self.simulation.apply(sender, message)
        return self._record()

    def advance(self, until: float) -> Sequence[Record]:
        """Advances the simulation, and returns the new records."""
        self.simulation.advance(until)
        records = self._record()
        if self.loaded and self.simulation.now >= self._logged_at + _MARK_EVERY and not self.simulation.failure:
            self.submit(SERVER, {"op": MARK})
        return records

    def _record(self) -> Sequence[Record]:
        for file, version in take_sources().items():
            if self._versions.get(file) != version:
                self._versions[file] = version
                self.loaded.append(Loaded(self.position, file, version))
        records = self.simulation.records.copy()
        self.simulation.records.clear()
        self.recorder.add(records)
        self.simulation.recent.records.extend(records)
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

    @property
    def has_unwritten_inputs(self) -> bool:
        return bool(self._unwritten)

    def write_inputs(self) -> None:
        """Raises OSError."""
        if self._unwritten:
            with open(self._root / INPUTS, "ab", opener=private_opener) as log:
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
        return [path for folder in FOLDERS for path in entries(self._root / folder)]

    # ── repeating ────────────────────────────────────────────────────────────────────────────────────────────

    def repeat(self, source: Path, end: Cut) -> Iterator[None]:
        """Goes on with the inputs of a log that begins as this one's own. It yields where it may be broken off."""
        self._take_beginning(source)
        for entry in input_log.read(source, self._log_end()):
            if self.position >= end.position:
                break
            yield from self._pass_time(entry.time)
            if self.differs_since is None and entry.digest != self._short_digest():
                self.differs_since = entry.time
            self.submit(entry.sender, entry.message)
            self._drop_outputs()
        yield from self._pass_time(end.time)

    def cut_off(self, source: Path) -> None:
        """Ends the programs of a repetition that is over, and notes the actions that they were in the middle of.

        Such a write may still take effect, so the log must not be silent about it."""
        for _, entry in input_log.with_operation(source, "action", offset=self._log_end()):
            if has_begun_before(entry, self.simulation.now):
                first = entry.message["action"]
                text = f"{first['text']} (cut off by going back)"
                action = {"since": first["since"], "began": first["began"], "text": text, "writes": first["writes"]}
                self.submit(SERVER, {**entry.message, "action": action})
        for number in list(self.simulation.programs):
            self.submit(number, {"op": "closed", "cut_off": True})

    def _log_end(self) -> int:
        return self._log_size + len(self._unwritten)

    def _take_beginning(self, source: Path) -> None:
        """Begins this timeline's log with the part that it shares with the source. A full disk leaves it in memory."""
        size, unwritten = self._log_size, self._unwritten
        self._log_size, self._unwritten = 0, bytearray()
        with source.open("rb") as old:
            while data := old.read(min(size - old.tell(), 1 << 20)):
                self._unwritten += data
                with suppress(OSError):
                    self.write_inputs()
        self._unwritten += unwritten

    def _pass_time(self, until: float) -> Iterator[None]:
        while self.simulation.now < until and not self.simulation.failure:
            self.simulation.advance(min(until, self.simulation.now + _STRIDE))
            self._record()
            self._drop_outputs()
            yield

    def _drop_outputs(self) -> None:
        """No program listens to a repetition. It only writes the cluster's file again, as a program has done."""
        for number, message in self.simulation.outputs:
            if number == SERVER and message["op"] == "spec":
                self._write_spec(message["data"])
        self.simulation.outputs.clear()

    def _write_spec(self, data: bytes) -> None:
        try:
            for name in (SPEC, SPEC_COPY):
                replace_file(self._root / name, data, 0o600, sync=False)
        except OSError as error:
            self.recorder.error = str(error)
