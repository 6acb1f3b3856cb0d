"""Pulls from mocks on loopback that challenge, redirect, throttle and refuse as public registries do."""

import json
import os
import time
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import parse_qs, urlsplit

import pytest

from cluster.base.errors import UsageError
from nodes.images import answers, oci, transport
from nodes.images.credentials import Login, secret_logins
from nodes.images.pull import pull
from nodes.images.reference import Reference
from nodes.images.registry import Registry
from tests.debian_images import Layer
from tests.nodes.images.registries import serving, skopeo

pytestmark = pytest.mark.proc
LAYER = Layer().file("data", "text").bytes()
CONFIG = json.dumps({"os": "linux", "rootfs": {"type": "layers", "diff_ids": [oci.digest_of(LAYER)]}}).encode()
ADA = Login("ada", "sesame").header()


def manifest(**of_layer):
    def entry(kind, data):
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": oci.digest_of(data), "size": len(data)}

    parts = {"config": entry("config.v1+json", CONFIG), "layers": [entry("layer.v1.tar", LAYER) | of_layer]}
    return json.dumps({"schemaVersion": 2, "mediaType": oci.MANIFESTS[0], **parts}).encode()


class Mock:
    """Serves one image. `before` may answer first. With a `challenge` it wants a token, for which it wants `login`."""

    def __init__(self, stack, before=lambda request: None, challenge=None, login=None):
        self.before, self.challenge, self.login = before, challenge, login
        self.manifest, self.seen = manifest(), []
        self.host = stack.enter_context(serving(self.answer))
        self.url, self.image = f"http://{self.host}", f"{self.host}/team/app:1"

    def answer(self, request):
        given = request.headers["Authorization"]
        self.seen.append(SimpleNamespace(method=request.command, path=request.path, login=given, body=request.body))
        if answer := self.before(request):
            return answer
        if request.path.startswith("/token"):
            if self.login not in (None, given):
                return 401, {}, b'{"details": "wrong password"}'
            return 200, {}, json.dumps({"token": self.host}).encode()
        if self.challenge and given != f"Bearer {self.host}":
            return 401, {"WWW-Authenticate": self.challenge.replace("URL", self.url).split("\n")}, b""
        if "/manifests/" in request.path:
            digest = oci.digest_of(self.manifest)
            return 200, {"Content-Type": oci.MANIFESTS[0], "Docker-Content-Digest": digest}, self.manifest
        return 200, {}, CONFIG if request.path.endswith(oci.digest_of(CONFIG)) else LAYER


BEARER = 'Bearer realm="URL/token",service="mock"'


@pytest.fixture
def mock(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    context = transport.ssl.SSLContext(transport.ssl.PROTOCOL_TLS_CLIENT)
    monkeypatch.setattr(transport.ssl, "create_default_context", lambda: context)  # loading authorities is slow
    with ExitStack() as stack:
        yield lambda *words, **options: Mock(stack, *words, **options)


@pytest.fixture(autouse=True)
def pauses(monkeypatch):
    made = []
    monkeypatch.setattr(transport, "time", SimpleNamespace(sleep=made.append))
    return made


def secret(key, user="ada", **entry):
    return json.dumps({"auths": {key: entry or {"username": user, "password": "sesame"}}}).encode()


def pulls(name, *secrets, **options):
    image = pull(Registry(Path("images").resolve()), Reference.parse(name), secrets=secrets, **options)
    assert (image.layers[0] / "data").read_text() == "text"


def both_pull(registry):
    pulls(registry.image, secret(registry.host))
    skopeo("copy", "--src-tls-verify=false", "--src-creds=ada:sesame", f"docker://{registry.image}", "dir:copy")


def redirect(prefix, to):
    return lambda request: (
        request.path.startswith(prefix) and (307, {"Location": to + request.path[len(prefix) :]}, b"")
    )


@pytest.mark.fast
@pytest.mark.parametrize("between", ["\n", ", "])
def test_two_challenges(mock, between):
    both_pull(mock(challenge=f'{BEARER}{between}Basic realm="A Registry"', login=ADA))


def test_the_grammar_of_challenges():
    headers = [
        r'Negotiate YQ==, Basic realm="a, \"b\"", BEARER Realm = https://x/t, scope="a:b:pull,push"',
        "Bearer a=b",
    ]
    found = answers.challenges(headers)
    assert found["basic"] == {"realm": 'a, "b"'}
    assert found["bearer"] == {"realm": "https://x/t", "scope": "a:b:pull,push"}


def test_a_registry_without_tokens(mock):
    challenge = (401, {"WWW-Authenticate": 'Basic realm="x"'}, b"")
    both_pull(mock(lambda request: request.headers["Authorization"] != ADA and challenge))


def test_a_token_server_redirects_to_itself_with_the_login(mock):
    both_pull(mock(redirect("/old", "/token"), 'Bearer realm="URL/old"', ADA))


@pytest.mark.parametrize("entry", [{}, {"identitytoken": "sesame"}])
def test_a_token_server_redirects_elsewhere_without_the_login(mock, entry):
    other = mock(lambda request: (200, {}, json.dumps({"access_token": registry.host}).encode()))
    registry = mock(redirect("/token", f"{other.url}/token"), BEARER)
    pulls(registry.image, secret(registry.host, **entry))
    assert any(each.login == ADA or b"refresh_token=sesame" in each.body for each in registry.seen)
    assert [(each.login, each.body, "sesame" in each.path) for each in other.seen] == [(None, b"", False)]


@pytest.mark.fast
def test_a_registry_behind_a_redirect_gets_an_anonymous_token_for_its_own_scope(mock):
    behind = mock(challenge=f'{BEARER},scope="repository:moved/app:pull repository:base:pull"')
    onwards = redirect("/v2/team", f"{behind.url}/v2/moved")
    front = mock(lambda request: request.headers["Authorization"] and onwards(request), BEARER, ADA)
    pulls(front.image, secret(front.host))
    assert {each.login for each in behind.seen} == {None, f"Bearer {behind.host}"}
    scopes = [parse_qs(urlsplit(each.path).query)["scope"] for each in behind.seen if each.path.startswith("/token")]
    assert scopes == [["repository:moved/app:pull", "repository:base:pull"]]


@pytest.mark.fast
@pytest.mark.parametrize("challenge", ['Basic realm="x"', 'Bearer realm="FRONT/token"'])
def test_another_host_cannot_ask_for_the_login(mock, challenge):
    behind = mock()
    front = mock(redirect("/v2", f"{behind.url}/v2"))
    behind.challenge = challenge.replace("FRONT", front.url)
    with pytest.raises(UsageError, match="access is denied"):
        pulls(front.image, secret(front.host))
    assert ADA not in {each.login for each in front.seen + behind.seen}


def test_a_foreign_layer(mock):
    other = mock(lambda request: request.path == "/gone" and (404, {}, b""))
    registry = mock(lambda request: request.path.endswith(oci.digest_of(LAYER)) and (404, {}, b""), BEARER, ADA)
    registry.manifest = manifest(urls=[f"{other.url}/gone", f"{other.url}/layer"])
    both_pull(registry)
    assert {each.login for each in other.seen} == {None}


@pytest.mark.parametrize(("target", "text"), [("/v2", "more than 8 times"), ("file:///none", "no HTTP address")])
def test_redirects_that_lead_nowhere(mock, target, text):
    with pytest.raises(UsageError, match=text):
        pulls(mock(redirect("/v2", target)).image)


def test_a_redirect_without_a_target(mock):
    with pytest.raises(UsageError, match="a redirect that has no Location"):
        pulls(mock(lambda request: (307, {}, b"")).image)


@pytest.mark.fast
@pytest.mark.parametrize("part", ["/token", "manifests/1", "manifests/sha", *map(oci.digest_of, (CONFIG, LAYER))])
def test_every_request_waits_and_tries_again(mock, pauses, part):
    left = [(429, {"Retry-After": "7"}, b""), (503, {}, b""), (429, {"Retry-After": "soon"}, b"")]
    pulls(mock(lambda request: part in request.path and left and left.pop(0), BEARER).image)
    assert pauses == [7, 1, 2]


def test_a_manifest_that_breaks_off_is_fetched_again(mock):
    left = [(200, {"Content-Length": 100}, b"{")]
    pulls(mock(lambda request: request.command == "GET" and left and left.pop()).image)


@pytest.mark.fast
@pytest.mark.parametrize(("wait", "expected"), [("0", [0.5, 1, 2, 4]), ("25", [25, 25]), ("21600", [])])
def test_waiting_has_an_end(mock, pauses, wait, expected):
    registry = mock(lambda request: (429, {"Retry-After": wait}, b'{"errors": [{"message": "quota used up"}]}'))
    with pytest.raises(UsageError, match=r"429.*quota used up"):
        pulls(registry.image)
    assert pauses == expected


@pytest.mark.fast
def test_retry_after_may_be_a_date():
    assert answers.retry_after("Thu, 01 Jan 1970 00:01:00 GMT", 50) == 10
    assert {answers.retry_after(each, time.time()) for each in ("", "nan", "-1", "Thu, 01 Jan 1970 00:01:00 GMT")} == {
        0
    }


@pytest.mark.fast
@pytest.mark.parametrize(
    ("body", "reason"),
    [
        (b'{"errors": [{"code": "DENIED", "message": "expired"}, {"code": "OTHER"}, 1]}', "expired; OTHER"),
        (b'{"error": "invalid_grant", "error_description": "revoked"}', "revoked"),
        (b"no\x1b[2J\nentry", "no [2J entry"),
        (b"x" * 301, "x" * 300),
        (b"<html>", ""),
        (b'{"errors": 1}', ""),
    ],
)
def test_reasons(body, reason):
    assert answers.reason(body) == reason


@pytest.mark.fast
def test_an_error_quotes_the_registry_and_the_helper(mock, monkeypatch):
    Path("config.json").write_text('{"credsStore": "own"}')
    Path("docker-credential-own").write_text("#!/bin/sh\necho the keychain is locked; exit 1")
    Path("docker-credential-own").chmod(0o755)
    monkeypatch.setenv("PATH", f"{Path.cwd()}:{os.environ['PATH']}")
    refusal = (403, {}, b'{"errors": [{"message": "members only"}]}')
    with pytest.raises(UsageError, match=r"members only.*docker-credential-own has failed: the keychain is locked"):
        pulls(mock(lambda request: request.headers["Authorization"] and refusal, BEARER).image)


@pytest.mark.parametrize("verify", [False, True])
def test_a_known_image_costs_one_head(mock, verify):
    registry = mock()
    for _ in range(3):
        pulls(registry.image, verify=verify)
    assert [each.method for each in registry.seen] == ["HEAD", "GET", "GET", "GET", "HEAD", "HEAD"]


@pytest.mark.parametrize("answer", [(405, {}, b""), (200, {}, b""), (200, {"Docker-Content-Digest": "sha256:.."}, b"")])
def test_a_head_without_a_digest_is_followed_by_one_get(mock, answer):
    registry = mock(lambda request: request.command == "HEAD" and answer)
    pulls(registry.image)
    assert [each.method for each in registry.seen if "manifests" in each.path] == ["HEAD", "GET"]


def test_the_word_signatures_does_not_excuse_a_wrong_digest(mock):
    registry = mock()
    registry.manifest = manifest(signatures=[])
    with pytest.raises(UsageError, match="its manifest"):
        pulls(f"{registry.host}/team/app@{oci.digest_of(manifest())}")


@pytest.mark.fast
def test_each_login_is_tried_once_and_dockers_last(mock):
    registry = mock(challenge=BEARER, login=ADA)
    bob = secret(registry.host, "bob")
    with pytest.raises(UsageError, match="wrong password"):
        pulls(registry.image, bob, bob)
    pulls(registry.image, bob, secret(registry.host))
    Path("config.json").write_bytes(secret(registry.host))
    pulls(registry.image, bob)
    tried = [each.login == ADA for each in registry.seen if each.path.startswith("/token")]
    assert tried == [False, False, True, False, True]


@pytest.mark.fast
@pytest.mark.parametrize(
    ("image", "expected"),
    [
        ("a.example.test/team/app", ["a.example.test/team", "https://a.example.test/v2/", "*.example.test"]),
        ("a.example.test/app", ["https://a.example.test/v2/", "*.example.test"]),
        ("a.example.test:5000/app", ["a*.*.test:5000"]),
        ("b.a.example.test/app", []),
        ("a.example.test.invalid/app", []),
        ("example.test/app", []),
        ("redis", ["https://index.docker.io/v1/"]),
        ("team/app", ["docker.io/team"]),
    ],
)
def test_the_keys_of_secrets_match_as_on_a_kubelet(image, expected):
    keys = ["*.example.test", "https://a.example.test/v2/", "a.example.test/team", "a*.*.test:5000", "docker.io/team"]
    secrets = [secret(key, key) for key in (*keys, "https://index.docker.io/v1/")]
    assert [login.user for login in secret_logins(*Reference.parse(image).host_and_path(), secrets)] == expected


@pytest.mark.parametrize(
    ("keys", "chosen"),
    [
        (["HOST", "HOST/other", "HOST/team"], "HOST/team"),
        (["HOST/team", "HOST/team/app", "HOST/team/app/below"], "HOST/team/app"),
        (["HOST/te", "HOST/other", "HOST"], "HOST"),
        (["HOST/other", "http://HOST/v1/"], "http://HOST/v1/"),
        (["http://HOST/v1/", "HOST/team"], "HOST/team"),
        (["HOST/other", "HOST/team/ap"], None),
    ],
)
def test_of_the_logins_in_dockers_file_the_longest_matching_path_is_used(mock, keys, chosen):
    registry = mock(challenge=BEARER)
    headers = {key: Login(f"user-{number}", "sesame").header() for number, key in enumerate(keys)}
    auths = {key.replace("HOST", registry.host): {"auth": headers[key].removeprefix("Basic ")} for key in keys}
    Path("config.json").write_text(json.dumps({"auths": auths}))
    pulls(registry.image)
    skopeo("inspect", "--raw", "--tls-verify=false", "--authfile=config.json", f"docker://{registry.image}")
    assert {each.login for each in registry.seen if each.path.startswith("/token")} == {headers.get(chosen)}
