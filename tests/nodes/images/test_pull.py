"""Images are pulled from a real registry on loopback, by the command line and by nodes."""

import asyncio
import json
import os
import random
import ssl
import subprocess
from pathlib import Path

import pytest

from capstan import Cluster
from capstan.cli.cluster.image import local_registry
from capstan.cli.main import main
from nodes.images import oci, transport
from nodes.images.reference import Reference
from nodes.images.stack import Stack
from nodes.runtime.image_pull import ImageSource, NodeImages
from nodes.runtime.interface import RuntimeFailure
from tests.debian_images import Layer, docker_archive, program
from tests.nodes.images.registries import AUTH, forward, push, real_registry, serving, skopeo

pytestmark = pytest.mark.proc
DATA = random.Random(1).randbytes(300_000)


def archive(folder, data=DATA, platform=None):
    (folder / "app.tar").write_bytes(docker_archive("app:1", [Layer().file("data", data)], platform, Cmd=["app"]))
    return folder / "app.tar"


@pytest.fixture(scope="module")
def host(tmp_path_factory):
    folder = tmp_path_factory.mktemp("registry")
    with real_registry(folder) as host:
        for name in ("public/app:1", "private/app:1"):
            push(archive(folder), f"{host}/{name}")
        yield host


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    monkeypatch.setattr(transport, "FIRST_PAUSE", 0)


def pull(name):
    return main(["image", "pull", name])


def data_of(name):
    image = local_registry().find(Reference.parse(name))
    return image and Path(Stack(image.layers).find("/data").source).read_bytes()


def test_by_tag_and_by_digest(host, capsys):
    digest = json.loads(skopeo("inspect", "--tls-verify=false", f"docker://{host}/public/app:1"))["Digest"]
    assert pull(f"{host}/public/app@{digest}") == 0
    assert "layer " in capsys.readouterr().err
    assert pull(f"{host}/public/app:1") == 0
    assert capsys.readouterr().err == ""  # nothing is downloaded twice
    assert data_of(f"{host}/public/app:1") == data_of(f"{host}/public/app@{digest}") == DATA
    assert pull(f"{host}/public/app:2") == 1
    assert "does not have it" in capsys.readouterr().err


def test_an_index_of_platforms_with_zstd(host, tmp_path):
    for platform, data in (("linux/s390x", b"other"), (None, b"ours")):
        source = f"docker-archive:{archive(tmp_path, data, platform)}"
        skopeo("copy", "--dest-compress-format=zstd", source, f"oci:layout:{data.decode()}")
    index = json.loads(Path("layout/index.json").read_text())
    for entry in index["manifests"]:
        config = skopeo("inspect", "--config", f"oci:layout:{entry.pop('annotations').popitem()[1]}")
        entry["platform"] = {name: json.loads(config)[name] for name in ("os", "architecture")}
    text = json.dumps(index).encode()
    digest = oci.digest_of(text)
    Path("layout/blobs/sha256", digest[7:]).write_bytes(text)
    entry = {"mediaType": oci.INDEXES[0], "digest": digest, "size": len(text)}
    Path("layout/index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [entry]}))
    push("oci:layout", f"{host}/public/both", "--all", "--preserve-digests")
    assert pull(f"{host}/public/both") == main(["image", "load", "layout", "-t", "both"]) == 0
    assert data_of(f"{host}/public/both") == data_of("both") == b"ours"


def test_logins_come_from_dockers_file_and_its_helpers(host, tmp_path, monkeypatch, capsys):
    assert pull(f"{host}/private/app:1") == 1
    assert f"docker login {host}" in capsys.readouterr().err
    Path("config.json").write_text(json.dumps({"auths": {f"http://{host}/v1/": {"auth": AUTH}}}))
    assert pull(f"{host}/private/app:1") == 0
    Path("config.json").write_text(json.dumps({"credsStore": "own"}))
    assert pull(f"{host}/private/app:1") == 1
    Path("docker-credential-own").write_text("""#!/bin/sh\necho '{"Username": "ada", "Secret": "open sesame"}'""")
    Path("docker-credential-own").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    assert pull(f"{host}/private/app:1") == 0


def test_a_redirected_download_resumes_and_gets_no_login(host):
    stored, seen, is_down = {}, [], True

    def storage(request):
        body, start = stored[request.path], int((request.headers["Range"] or "=0-").split("=")[1][:-1])
        seen.append((start, request.headers["Authorization"]))
        if start and is_down:
            return 503, {}, b""
        return 206 if start else 200, {"Content-Length": len(body) - start}, body[start : start + 200_000]

    def front(request):
        status, headers, body = forward(host, request, without=("Range",))
        if status != 200 or len(body) < len(DATA):
            return status, headers, body
        stored[request.path] = body
        return 307, {"Location": f"http://{elsewhere}{request.path}"}, b""

    with serving(storage) as elsewhere, serving(front) as address:
        assert pull(f"{address}/public/app:1") == 1
        assert local_registry().references() == []
        is_down = False
        assert pull(f"{address}/public/app:1") == 0
    assert seen == [(0, None), *[(200_000, None)] * (transport.ATTEMPTS + 1)]
    assert data_of(f"{address}/public/app:1") == DATA


@pytest.mark.parametrize("part", ["manifests", "blobs"])
def test_a_wrong_digest_leaves_nothing(host, part, capsys):
    def front(request):
        status, headers, body = forward(host, request)
        is_hit = status == 200 and part in request.path and (part == "manifests" or len(body) > len(DATA))
        return status, headers, body[:-1] + b"x" if is_hit else body

    with serving(front) as address:
        assert pull(f"{address}/public/app:1") == 1
    assert "wrong digest" in capsys.readouterr().err
    assert [*local_registry().references(), *local_registry().root.glob("layers/*")] == []


def test_plain_http_needs_loopback_or_the_flag(host, monkeypatch, capsys):
    monkeypatch.setattr(transport, "is_loopback", lambda url: False)
    monkeypatch.setattr(transport.urllib.request, "getproxies", dict)
    assert pull(f"{host}/public/app:1") == 1
    assert "--plain-http" in capsys.readouterr().err
    assert main(["image", "pull", "--plain-http", f"{host}/public/app:1"]) == 0


@pytest.mark.fast
def test_a_home_made_authority_is_trusted_once_it_is_named(host, monkeypatch, capsys):
    """The authority has no key usage, as in most recipes for a private registry. Docker accepts that."""
    new = [program("openssl", "openssl"), "req", "-x509", "-nodes", "-newkey", "ed25519"]
    subprocess.run([*new, "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.pem"], check=True)
    signed = ["-CA", "ca.pem", "-CAkey", "ca.key", "-addext", "subjectAltName=IP:127.0.0.1"]
    subprocess.run([*new, *signed, "-subj", "/CN=registry", "-keyout", "tls.key", "-out", "tls.pem"], check=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("tls.pem", "tls.key")
    with serving(lambda request: forward(host, request), tls) as front:
        assert pull(f"{front}/public/app:1") == 1
        assert "SSL_CERT_FILE" in capsys.readouterr().err
        monkeypatch.setenv("SSL_CERT_FILE", "ca.pem")
        assert pull(f"{front}/public/app:1") == 0


def test_nodes_download_once_and_only_when_they_may(host, tmp_path):
    asked = []

    def front(request):
        answer = forward(host, request)
        asked.append(len(answer[2]))
        return answer

    def on_nodes(image, policy, secrets=(), may=True):
        async def everywhere():
            source = ImageSource(str(local_registry().root), pull=may)
            nodes = [NodeImages(source, tmp_path / f"node-{i}") for i in range(3)]
            await asyncio.gather(*(node.download(image, policy, secrets) for node in nodes))
            return {found and found.layers for found in (node.pull(image, policy) for node in nodes)}

        return asyncio.run(everywhere())

    with serving(front) as address:
        name, secrets = f"{address}/private/app:1", [json.dumps({"auths": {address: {"auth": AUTH}}}).encode()]
        assert on_nodes(name, "Always", may=False) == {None}
        with pytest.raises(RuntimeFailure, match="Never"):
            on_nodes(name, "Never")
        assert asked == []
        with pytest.raises(RuntimeFailure, match="access is denied"):
            on_nodes(name, "IfNotPresent")
        assert on_nodes(name, "IfNotPresent", secrets) == {local_registry().find(Reference.parse(name)).layers}
        assert sum(size > len(DATA) for size in asked) == 1
        asked.clear()
        on_nodes(name, "IfNotPresent")
        assert asked == []
        push(archive(tmp_path, b"old"), f"{host}/private/app:3")
        name = f"{address}/private/app:3"
        on_nodes(name, "Always", secrets)
        push(archive(tmp_path, b"new"), f"{host}/private/app:3")
        on_nodes(name, "Always", secrets)
        assert data_of(name) == b"new"
        main(["image", "load", str(archive(tmp_path, b"mine")), "-t", name])
        on_nodes(name, "Always", secrets)
        assert data_of(name) == b"mine"


def test_a_kubelet_pulls_with_the_secret_of_its_pod(host):
    def pod(name, **spec):
        containers = [{"name": "app", "image": f"{host}/private/app:1"}]
        return {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": name},
            "spec": {"containers": containers, **spec},
        }

    def event(name, text):
        events = cluster.list("Event")
        return any(each["involvedObject"]["name"] == name and text in each["message"] for each in events)

    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}}
    secret["stringData"] = {".dockerconfigjson": json.dumps({"auths": {host: {"auth": AUTH}}})}
    opaque = secret | {"metadata": {"name": "opaque"}}
    secret["type"] = "kubernetes.io/dockerconfigjson"
    # Without DNS the cluster has no pod of its own, so the only name that it pulls is the one on loopback.
    with Cluster.up(masters=1, workers=1, pull_images=True, dns=False) as cluster:
        cluster.apply([secret, opaque, pod("without", imagePullSecrets=[{"name": "missing"}, {"name": "opaque"}])])
        cluster.wait(lambda: event("without", "access is denied") and event("without", "pull secrets missing, opaque"))
        cluster.delete("Pod", "without")
        cluster.apply(pod("with", imagePullSecrets=[{"name": "login"}]))
        cluster.wait(lambda: event("with", "Successfully pulled"))
        assert cluster.load_image(archive(Path())) == ("app:1",)
        assert len(list((cluster.folder.parent / ".images/ids").iterdir())) == 1


@pytest.mark.fast
def test_a_pull_replaces_a_damaged_layer(host):
    name = f"{host}/public/app:1"
    assert pull(name) == 0
    (local_registry().find(Reference.parse(name)).layers[0] / "data").write_bytes(b"")
    assert (pull(name), data_of(name)) == (0, DATA)
