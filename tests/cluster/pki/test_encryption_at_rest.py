"""Encryption at rest: format, keys, rotation, and the messages when a value cannot be decrypted."""

import base64
import stat
from random import Random
from typing import Any

import pytest
import yaml

from cluster.base.errors import UsageError
from cluster.pki.certificate_store import ENCRYPTION_FILE, CertificateStore
from cluster.pki.encryption_at_rest import (
    ENCRYPTED_PREFIX,
    DecryptionError,
    EncryptionKeys,
    build_encryption_config,
    encryption_key_name,
    parse_encryption_config,
)

OLD, NEW = ("old", bytes(range(32))), ("new", bytes(range(32, 64)))
PLACE, VALUE = b"/registry/secrets/default/x", b"\x81\xa4data\xa6hunter"


def keys_of(*keys: tuple[str, bytes], seed: int = 0) -> EncryptionKeys:
    return EncryptionKeys(parse_encryption_config(build_encryption_config(keys)), Random(seed).randbytes)


def test_format_is_that_of_kubernetes():
    encrypted = keys_of(NEW).encrypt("secrets", PLACE, VALUE)
    assert encrypted.startswith(b"k8s:enc:aesgcm:v1:new:")
    assert b"hunter" not in encrypted
    assert len(encrypted) == len(b"k8s:enc:aesgcm:v1:new:") + 12 + len(VALUE) + 16
    assert encryption_key_name(encrypted) == "new"
    assert keys_of(NEW).decrypt(PLACE, encrypted) == VALUE
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    nonce, rest = encrypted[22:34], encrypted[34:]
    assert AESGCM(NEW[1]).decrypt(nonce, rest, PLACE) == VALUE


def test_the_same_seed_gives_the_same_bytes_and_nonces_never_repeat():
    one, other = keys_of(NEW, seed=7), keys_of(NEW, seed=7)
    encrypted = [one.encrypt("secrets", PLACE, VALUE) for _ in range(100)]
    assert encrypted == [other.encrypt("secrets", PLACE, VALUE) for _ in range(100)]
    assert len(set(encrypted)) == 100


def test_other_resources_are_not_encrypted():
    assert keys_of(NEW).encrypt("configmaps", PLACE, VALUE) is VALUE
    assert keys_of(NEW).decrypt(PLACE, VALUE) is VALUE


def test_a_new_key_encrypts_and_old_ones_still_decrypt():
    before = keys_of(OLD).encrypt("secrets", PLACE, VALUE)
    both = keys_of(NEW, OLD)
    assert both.decrypt(PLACE, before) == VALUE
    assert encryption_key_name(both.encrypt("secrets", PLACE, VALUE)) == "new"


def test_a_value_that_cannot_be_decrypted_names_the_key_that_it_needs():
    encrypted = keys_of(OLD).encrypt("secrets", PLACE, VALUE)
    with pytest.raises(DecryptionError, match="with the key 'old', which is not in encryption") as caught:
        keys_of(NEW).decrypt(PLACE, encrypted)
    assert caught.value.key_name == "old"
    with pytest.raises(DecryptionError, match="another key of the same name"):
        keys_of(("old", NEW[1])).decrypt(PLACE, encrypted)
    with pytest.raises(DecryptionError, match="changed or moved"):
        keys_of(OLD).decrypt(PLACE + b"y", encrypted)
    for damaged in (encrypted[:-1], encrypted[:30], encrypted[:22], encrypted[:-1] + bytes([encrypted[-1] ^ 1])):
        with pytest.raises(DecryptionError):
            keys_of(OLD).decrypt(PLACE, damaged)
    for foreign in (
        ENCRYPTED_PREFIX,
        ENCRYPTED_PREFIX + b"kms:v2:x:",
        b"k8s:enc:aesgcm:v1:",
        b"k8s:enc:aesgcm:v1:" + b"n" * 70,
    ):
        with pytest.raises(DecryptionError, match="encrypted in an unsupported way"):
            keys_of(OLD).decrypt(PLACE, foreign)


def test_the_file_is_read_again_once_for_each_unknown_key():
    reads = []
    keys = [parse_encryption_config(build_encryption_config([OLD]))]

    def reread():
        reads.append(1)
        return keys[-1]

    reader = EncryptionKeys(keys[0], Random(0).randbytes, reread)
    encrypted = keys_of(NEW).encrypt("secrets", PLACE, VALUE)
    for _ in range(3):
        with pytest.raises(DecryptionError):
            reader.decrypt(PLACE, encrypted)
    assert len(reads) == 1
    keys.append(parse_encryption_config(build_encryption_config([NEW, OLD])))
    reader.reload()
    assert reader.decrypt(PLACE, encrypted) == VALUE
    third = keys_of(("third", b"k" * 16)).encrypt("secrets", PLACE, VALUE)
    keys.append(parse_encryption_config(build_encryption_config([("third", b"k" * 16), OLD])))
    assert reader.decrypt(PLACE, third) == VALUE, "the key was added since"


def test_with_the_identity_provider_first_new_values_are_not_encrypted():
    document = build_encryption_config([OLD])
    document["resources"][0]["providers"].reverse()
    plain = EncryptionKeys(parse_encryption_config(document), Random(0).randbytes)
    assert plain.encrypt("secrets", PLACE, VALUE) == VALUE
    assert plain.decrypt(PLACE, keys_of(OLD).encrypt("secrets", PLACE, VALUE)) == VALUE


def key(name: Any, secret: Any) -> dict[str, Any]:
    document = build_encryption_config([OLD])
    document["resources"][0]["providers"][0]["aesgcm"]["keys"] = [{"name": name, "secret": secret}]
    return document


GOOD = base64.b64encode(OLD[1]).decode()


@pytest.mark.parametrize(
    ("document", "place"),
    [
        (None, "kind"),
        ({"kind": "EncryptionConfiguration", "apiVersion": "v1"}, "kind"),
        ({**build_encryption_config([OLD]), "resources": []}, "resources"),
        ({**build_encryption_config([OLD]), "resources": [{"resources": ["secrets"]}]}, r"resources\[0\]\.providers"),
        (
            {**build_encryption_config([OLD]), "resources": [{"providers": [{"identity": {}}]}]},
            r"resources\[0\]\.resources",
        ),
        (build_encryption_config([OLD], ["*.*"]), r"resources\[0\]\.resources"),
        (
            {**build_encryption_config([OLD]), "resources": [{"resources": ["secrets"], "providers": [{"kms": {}}]}]},
            "aesgcm or",
        ),
        (key("a:b", GOOD), r"keys\[0\]: name"),
        (key("", GOOD), r"keys\[0\]: name"),
        (key("x" * 65, GOOD), r"keys\[0\]: name"),
        (key(5, GOOD), r"keys\[0\]: name"),
        (key("a", "?"), r"keys\[0\]: secret"),
        (key("a", "YQ=="), r"keys\[0\]: secret"),
        (key("a", None), r"keys\[0\]: secret"),
        (build_encryption_config([OLD, ("old", NEW[1])]), "two different keys are called old"),
    ],
)
def test_an_invalid_configuration_names_the_field(document, place):
    with pytest.raises(UsageError, match=place):
        parse_encryption_config(document, "file.yaml")


def test_the_file_is_created_once_and_keys_are_rotated(tmp_path):
    store = CertificateStore(tmp_path)
    store.ensure_keys()
    file = tmp_path / ENCRYPTION_FILE
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    before = file.read_bytes()
    store.ensure_keys()
    assert file.read_bytes() == before
    (first,) = store.encryption_config().keys
    second = store.add_encryption_key()
    keys = store.encryption_config()
    assert list(keys.keys) == [second, first]
    assert keys.write_keys == {"secrets": second}
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    store.remove_encryption_key(first)
    assert list(store.encryption_config().keys) == [second]
    assert yaml.safe_load(file.read_text())["kind"] == "EncryptionConfiguration"
    file.unlink()
    with pytest.raises(UsageError, match="cannot be read"):
        store.encryption_config()
    file.write_text("{")
    with pytest.raises(UsageError, match="YAML"):
        store.encryption_config()
