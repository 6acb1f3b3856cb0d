"""`certs`: show and renew the certificates of a cluster."""

from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder, load_spec
from capstan.lifecycle.certificates import DAYS, PKI, certificate_requests, write_kubeconfig
from capstan.lifecycle.options.options import LIFETIME
from capstan.simulation.files import refuse_simulated
from cluster.base.errors import UsageError

if TYPE_CHECKING:
    from cluster.pki.certificate_store import CertificateStore


def _certificates(cluster: str) -> tuple[Path, CertificateStore]:
    from cluster.pki.certificate_store import CertificateStore

    where = folder(cluster)
    load_spec(where)
    return where, CertificateStore(where / PKI)


@click.group("certs")
def certs_command() -> None:
    """Show and renew the certificates of the cluster."""


@certs_command.command("check-expiration")
@out.as_json
@command
async def check_command(cluster: str, output: str) -> int:
    """Show the subject and the expiry date of each certificate. Exit status 1 if one has expired."""
    _, store = _certificates(cluster)
    now = datetime.now(UTC)
    rows: list[dict[str, Any]] = []
    expired = False
    for name in store.names():
        facts = store.read_info(name)
        left = facts.not_after - now
        expired = expired or left.total_seconds() <= 0
        rows.append(
            {
                "name": name,
                "subject": facts.subject.name,
                "groups": list(facts.subject.groups),
                "hosts": list(facts.hosts),
                "expires": f"{facts.not_after:%Y-%m-%dT%H:%M:%SZ}",
                "days": left.days,
            }
        )
    if output == "json":
        print(out.to_json(rows))
    else:
        cells = [[r["name"], r["subject"], ",".join(r["groups"]) or "-", r["expires"], f"{r['days']}d"] for r in rows]
        print(out.render_table(["CERTIFICATE", "SUBJECT", "GROUPS", "EXPIRES", "LEFT"], cells))
    return 1 if expired else 0


@certs_command.command("renew")
@click.argument("names", nargs=-1)
@click.option(
    "--cert-days", "days", type=LIFETIME, default=DAYS, show_default=True, help="Days until the new ones expire."
)
@command
async def renew_command(names: tuple[str, ...], days: int, cluster: str) -> int:
    """Renew all certificates, or those named, and write a new kubeconfig. Apiservers use theirs after a restart.

    An authority that is lost is made anew, and all certificates with it."""
    from cluster.pki.names import CA

    where, store = _certificates(cluster)
    refuse_simulated(where, "keeps the certificates that it has started with")
    spec, now = load_spec(where), datetime.now(UTC)
    wanted = certificate_requests(spec)
    known = sorted({*store.names(), *wanted} - {CA})
    for name in names:
        if name not in known:
            raise UsageError(
                f"there is no certificate {name!r}", place="certs renew", remedy=f"one of {', '.join(known)}"
            )
    lost = store.defect(CA)
    if lost and not names:
        store.renew_authority(where.name, now, days)
    store.ensure_certificates(where.name, wanted, now, days)
    chosen = list(names) or known
    store.renew(chosen, now, days)
    write_kubeconfig(where, spec, store)
    if lost:
        print(f"the certificate authority is made anew ({lost}); copies of the kubeconfig may need to be replaced")
    then = "`down` if it runs, then `up`, to use them" if lost else "restart the apiservers to use theirs"
    print(f"renewed for {days} days: {', '.join(chosen)}; {then}")
    return 0
