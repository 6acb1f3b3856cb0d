"""`store recover`: found the store anew from one member's disk, after a majority of the disks is lost."""

import click

from capstan.backups.backup import recover
from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder, suggest
from capstan.lifecycle.subfolders import refuse_from_below


@click.command("recover")
@click.option("--member", default="", help="Member whose disk to use.  [default: the one with the newest data]")
@click.option("--accept-data-loss", "accepted", is_flag=True, help="Recover; without this, only show what is at risk.")
@out.as_json
@command
async def recover_command(member: str, accepted: bool, output: str, cluster: str) -> int:
    """Rebuild the store from one member, when a majority of the disks is lost. The old disks are kept."""
    where = folder(cluster)
    if accepted:
        refuse_from_below(where, "store", "recover", "--accept-data-loss", *(("--member", member) if member else ()))
    data = await recover(where, member, accepted=accepted)
    names = ", ".join(data["members"])
    text = (
        f"the store ({names}) begins with the {data['keys']} keys of {data['member']}; {data['risk']}\n"
        f"the old disks and a backup are in {data['kept']}; {suggest(where, 'up')} starts the cluster"
    )
    print(out.to_json(data) if output == "json" else text)
    return 0
