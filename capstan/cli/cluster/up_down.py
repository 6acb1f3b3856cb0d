"""What `up` and `down` have in common with `federation up` and `federation down`."""

import sys
from contextlib import suppress

import click

from capstan.connection.cluster_folder import folder, load_spec, suggest
from capstan.lifecycle import shutdown
from capstan.lifecycle.subfolders import refuse_from_below
from capstan.lifecycle.whereabouts import others_than, reminder
from capstan.output.notices import notice
from capstan.simulation.files import is_simulated
from cluster.base.errors import UsageError
from cluster.base.files.state_search import is_above
from cluster.proc.launch import is_part_of, is_running
from cluster.proc.layout import Layout

ui_option = click.option("--ui", is_flag=True, help="Then serve the live page, as `ui` does.")


def take_down(cluster: str, wipe: bool) -> None:
    """Stops the nearest cluster of that name, and says which others still run."""
    where = folder(cluster)
    wipe = wipe or is_simulated(where)
    if wipe:
        Layout.of(where).refuse_member("does not stop alone", "federation down")
        refuse_from_below(where, "down", "--wipe")
    linked = Layout.of(where).members()
    kept = [member.root for member in linked.values() if wipe and not is_part_of(Layout.of(where), member)]
    outside, members = False, ", ".join(name for name, member in linked.items() if member.root not in kept)
    with suppress(UsageError):  # a damaged folder can be wiped too
        outside = wipe and load_spec(where).etcd is not None
    try:
        shutdown.stop(where, wipe=wipe)
    except UsageError as error:
        if not is_running(Layout.of(where)):
            error.remedy = "\n".join([error.remedy, *reminder(others_than(where))])
        raise
    what = f"federation {cluster!r} ({members or 'the hub'})" if linked else f"cluster {cluster!r}"
    print(f"{what} is down{', its files are removed' if wipe else ''}")
    for member in kept:
        print(f"cluster {member.name!r} is down and keeps its files; {suggest(member, 'down --wipe')} deletes them")
    if outside:
        print(
            "etcd still has its objects: `etcdctl del --prefix /registry/` deletes them, for another cluster to use it"
        )
    sys.stdout.flush()  # the notes come last, also in a log that has both streams
    if is_above(where):
        notice(f"that cluster belongs to {where.parent.parent}; {suggest(where, 'up')} starts it again")
    for line in reminder(others_than(where)):
        notice(line)
