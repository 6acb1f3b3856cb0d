"""What `up` and `down` have in common with `federation up` and `federation down`."""

from __future__ import annotations

from contextlib import suppress

import click

from cluster._base.errors import UsageError
from cluster._entrances.admin import boot
from cluster._entrances.admin.session import folder, load_spec
from cluster._world.proc.layout import Layout

ui_option = click.option("--ui", is_flag=True, help="Then serve the live page, as `ui` does.")


def take_down(cluster: str, wipe: bool) -> None:
    where = folder(cluster)
    outside, members = False, ", ".join(Layout.of(where).members())
    with suppress(UsageError):  # a damaged folder can be wiped too
        outside = wipe and load_spec(where).etcd is not None
    boot.stop(where, wipe=wipe)
    what = f"federation {cluster!r} ({members})" if members else f"cluster {cluster!r}"
    print(f"{what} is down{', its files are removed' if wipe else ''}")
    if outside:
        print(
            "etcd still has its objects: `etcdctl del --prefix /registry/` deletes them, for another cluster to use it"
        )
