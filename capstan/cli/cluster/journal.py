"""`logs --journal`: the messages of chosen hosts and kinds, of a cluster or of a recorded run."""

import sys
import time
from collections import deque
from collections.abc import Collection, Iterable, Mapping
from contextlib import AsyncExitStack, closing
from fnmatch import filter as matching
from operator import itemgetter
from pathlib import Path
from typing import Any

from capstan.connection.cluster_folder import folder, hides_faults
from capstan.messages.capture import Capture, capturing
from capstan.messages.gym_rules import refuse_supervisor_in_gym, symptoms
from capstan.messages.journal_view import JournalView
from capstan.messages.lines import Lines
from capstan.simulation.files import simulated_time
from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.config.cluster_names import in_world
from cluster.config.name_ranges import listed
from cluster.journal.raft_summary import Summaries
from cluster.journal.records import Record
from cluster.journal.text import timestamp
from cluster.proc.journal import journal_files
from cluster.proc.layout import Layout

Flags = Mapping[str, Any]
"""The options of `logs`. `tail` is -1 for all records, and `since` has seconds or None."""
NARROWING = (
    "note: this shows every message of the cluster; narrow it with --component, --peer or --kind, "
    "as in --kind 'pod.*' or --kind 'raft.*vote*'"
)
_SECONDS = "{:.6f}".format


async def print_journal(cluster: str, flags: Flags) -> int:
    from capstan.why.gathering.stored_secrets import secrets_in_folder  # the log of a pod does without it

    if flags["bodies"] and not flags["follow"]:
        raise UsageError("a journal keeps no bodies", place="--bodies", remedy="add --follow, or --run DIR")
    layout = Layout.of(folder(cluster))
    journals, simulated = layout.world.root / "journal", simulated_time(layout.root)
    now, clock = (time.time(), timestamp) if simulated is None else (simulated.seconds, _SECONDS)
    hosts = {file.host for file in journal_files(journals)}
    wanted = _filter_of(flags, hosts, journals, layout.member)
    is_one_host = len(wanted.hosts) == 1 and wanted.hosts[0] in hosts
    only_host = wanted.hosts[0] if is_one_host else ""
    secrets = secrets_in_folder(layout.root)
    if flags["follow"] and not any(flags[name] for name in ("component", "peer", "kind")):
        print(NARROWING, file=sys.stderr)
    async with AsyncExitStack() as stack:
        capture = await _begin_capture(stack, layout, wanted) if flags["follow"] else None
        view = stack.enter_context(closing(JournalView(layout, wanted)))
        if _shows_past(flags):
            past = map(secrets.in_record, _allowed(view.earlier(), layout, only_host))
            _print_past(past, Lines(wanted, clock=clock), flags, now, journals)
        is_up = flags["follow"]
        while is_up:
            sys.stdout.flush()
            is_up = layout.control.exists()  # what was written by the cluster's end is still printed
            records = _allowed(await view.later(capture), layout, only_host)
            if capture is not None and hides_faults(layout.root):
                capture = None
                print("note: a round of the gym has begun, so no more bodies are shown", file=sys.stderr)
            for host in view.skipped:
                print(f"note: records of {host} are left out, because they came too fast", file=sys.stderr)
            lines = Lines(wanted, capture.body_of if capture else None, flags["bodies"], clock)
            for record in records:
                print(lines.of(secrets.in_record(record)))
    return 0


def print_journal_of_run(place: Path, flags: Flags) -> int:
    # These imports are slow, and a running cluster does without them.
    from capstan.execution.recording import run_directory
    from capstan.messages.run_bodies import bodies_of

    if flags["follow"]:
        raise UsageError("a recorded run does not go on", place="--follow", remedy="--bodies shows what it has sent")
    run, _ = run_directory.load(place)
    wanted = _filter_of(flags, {record[2] for record in run.records}, place)
    since = 0.0 if flags["since"] is None else run.meta.seconds - flags["since"]
    body_of = bodies_of(run, place, wanted, since).body_of if flags["bodies"] else None
    joined = Summaries().join(run.for_showing().records)
    records: Iterable[Record] = (r for r in joined if wanted.has_host(r[2]) and wanted.has_record(r))
    if run.meta.world != "sim":
        records = sorted(records, key=itemgetter(0))
    _print_past(records, Lines(wanted, body_of, True, _SECONDS), flags, run.meta.seconds, place)
    return 0


def _filter_of(flags: Flags, known: Collection[str], place: Path, member: str = "") -> MessageFilter:
    """Raises UsageError for a name or a pattern that matches none of the `known` hosts."""
    hosts, peers = _patterns(flags["component"]) or ["*"], _patterns(flags["peer"])
    if member:
        hosts = [in_world(member, host) for host in hosts]
        peers = [in_world(member, peer) for peer in peers]
    for pattern in (*hosts, *peers):
        if not matching(known, pattern):
            remedy = f"one of: {listed(sorted(known))}" if known else "start the cluster with `up`"
            raise UsageError(f"there is no journal of {pattern!r}", place=str(place), remedy=remedy, status=1)
    return MessageFilter(hosts, peers, _patterns(flags["kind"]))


def _patterns(text: str) -> list[str]:
    return text.replace(",", " ").split()


def _allowed(records: Iterable[Record], layout: Layout, only_host: str) -> Iterable[Record]:
    """The gym's hints send a student to one host's journal. All journals together would point at the hidden fault."""
    if not hides_faults(layout.root):
        return records
    if not only_host:
        text = "during a round of the gym, journals are read one at a time"
        raise UsageError(text, remedy="name one host with --component", status=1)
    refuse_supervisor_in_gym(layout, only_host)
    return symptoms(records)


async def _begin_capture(stack: AsyncExitStack, layout: Layout, wanted: MessageFilter) -> Capture | None:
    try:
        return await stack.enter_async_context(capturing(layout, wanted))
    except UsageError as error:
        print(f"note: no bodies are captured: {error}", file=sys.stderr)
        return None


def _shows_past(flags: Flags) -> bool:
    """`--follow` begins now, as tcpdump does, except with --since or --tail, or for a component's whole journal."""
    if not flags["follow"] or flags["since"] is not None:
        return True
    if flags["tail"] >= 0:
        return bool(flags["tail"])
    return bool(flags["component"]) and not flags["kind"] and not flags["peer"]


def _print_past(records: Iterable[Record], lines: Lines, flags: Flags, now: float, place: Path) -> None:
    if flags["since"] is not None:
        records = (record for record in records if record[0] >= now - flags["since"])
    if flags["tail"] >= 0:
        records = deque(records, maxlen=flags["tail"])
    is_empty = True
    for record in records:
        print(lines.of(record))
        is_empty = False
    if is_empty:
        print(f"no lines in {place}", file=sys.stderr)
