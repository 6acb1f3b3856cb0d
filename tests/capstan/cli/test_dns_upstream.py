"""A resolv.conf without a server is refused when the user names it, and never keeps a saved cluster from starting."""

import asyncio

import pytest

from capstan.connection.cluster_folder import save_spec
from capstan.lifecycle import addons, boot
from cluster.base.errors import UsageError


def test_a_file_that_has_lost_its_server(tmp_path, monkeypatch):
    (resolver := tmp_path / "resolv.conf").write_text("nameserver 127.0.0.99\n")
    given = {"dns": True, "dns_upstream": str(resolver), "runtime": "process"}
    (where := tmp_path / "dev").mkdir()
    save_spec(where, boot.plan(where, given).spec)
    resolver.write_text("# offline\n")
    with pytest.raises(UsageError, match="names no IPv4 server"):
        boot.plan(where, given)

    installed, notices = [], []

    async def install(client, objects):
        installed.extend(objects)

    monkeypatch.setattr(addons, "install", install)
    monkeypatch.setattr(addons, "notice", notices.append)
    asyncio.run(addons.install_dns(None, boot.plan(where, {}).spec))
    assert installed[-1]["spec"]["template"]["spec"]["containers"][0]["env"] == [{"name": "DNS_UPSTREAM", "value": ""}]
    assert f"no names outside of the cluster, because {resolver} names no IPv4 server" in notices[0]
