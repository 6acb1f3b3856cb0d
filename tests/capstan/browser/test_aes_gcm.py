"""The cipher of the static page, beside the library that an installation uses."""

from random import Random

import pytest
from cryptography.hazmat.primitives.ciphers import aead

from capstan.browser.pyodide.aes_gcm import AESGCM


@pytest.mark.parametrize("key_size", [16, 24, 32])
def test_it_gives_the_bytes_of_the_library_and_refuses_changed_ones(key_size):
    rng = Random(key_size)
    for size in (0, 1, 15, 16, 17, 100):
        key, nonce, data, associated = map(rng.randbytes, (key_size, 12, size, rng.randrange(40)))
        encrypted = aead.AESGCM(key).encrypt(nonce, data, associated)
        assert AESGCM(key).encrypt(nonce, data, associated) == encrypted
        assert AESGCM(key).decrypt(nonce, encrypted, associated) == data
        for wrong in ((encrypted[1:], associated), (encrypted, associated + b"\0")):
            with pytest.raises(ValueError, match="tag"):
                AESGCM(key).decrypt(nonce, *wrong)
