"""AES-GCM in plain Python (FIPS 197 and NIST SP 800-38D), for Pyodide, which gets no compiled library of ours.

The apiserver encrypts each Secret for the store, so without this a browser could not hold one. The bytes equal those
of the library `cryptography`, so a link leads to the same state everywhere. This code is slow and does not run in
constant time. It is only for a simulated cluster, whose key protects nothing.
"""

from hmac import compare_digest

_BLOCK, _NONCE = 16, 12


def _doubled(byte: int) -> int:
    """Multiplies by x in AES's field."""
    return byte << 1 ^ (0x11B if byte & 0x80 else 0)


def _substitutions() -> bytes:
    """Returns the S-box: the inverse of each byte in the field, and then an affine map."""
    powers = [1]
    while len(powers) < 255:
        powers.append(powers[-1] ^ _doubled(powers[-1]))  # x + 1 generates the field
    box = bytearray([0x63] * 256)
    for exponent, byte in enumerate(powers):
        inverse = powers[-exponent]
        spread = inverse ^ inverse << 1 ^ inverse << 2 ^ inverse << 3 ^ inverse << 4
        box[byte] ^= (spread ^ spread >> 8) & 0xFF
    return bytes(box)


_S_BOX = _substitutions()
_SHIFTED_ROWS = [5 * at % _BLOCK for at in range(_BLOCK)]


def _xor(one: bytes, other: bytes) -> bytes:
    """Returns as many bytes as the first argument has."""
    return (int.from_bytes(one) ^ int.from_bytes(other[: len(one)])).to_bytes(len(one))


def _round_keys(key: bytes) -> list[bytes]:
    expanded, constant = key, 1
    while len(expanded) < _BLOCK * (len(key) // 4 + 7):
        word, offset = expanded[-4:], len(expanded) % len(key)
        if offset == 0:
            word = _xor((word[1:] + word[:1]).translate(_S_BOX), bytes((constant, 0, 0, 0)))
            constant = _doubled(constant)
        elif offset == _BLOCK and len(key) == 32:
            word = word.translate(_S_BOX)
        expanded += _xor(word, expanded[-len(key) :])
    return [expanded[at : at + _BLOCK] for at in range(0, len(expanded), _BLOCK)]


def _mixed_columns(state: bytes) -> bytes:
    mixed = bytearray()
    for at in range(0, _BLOCK, 4):
        a, b, c, d = state[at : at + 4]
        whole = a ^ b ^ c ^ d
        mixed.extend(one ^ whole ^ _doubled(one ^ following) for one, following in ((a, b), (b, c), (c, d), (d, a)))
    return bytes(mixed)


def _product(one: int, other: int) -> int:
    """Multiplies in GHASH's field, in which the highest bit of a number is the lowest coefficient."""
    product = 0
    for bit in reversed(range(128)):
        if one >> bit & 1:
            product ^= other
        other = other >> 1 ^ (0xE1 << 120 if other & 1 else 0)
    return product


class AESGCM:
    """Has the methods of that library's class, for nonces of 12 bytes. Raises ValueError for whatever is wrong."""

    def __init__(self, key: bytes) -> None:
        if len(key) not in (16, 24, 32):
            raise ValueError("a key has 16, 24 or 32 bytes")
        self._round_keys = _round_keys(key)
        self._hash_key = int.from_bytes(self._encrypt_block(bytes(_BLOCK)))

    def encrypt(self, nonce: bytes, data: bytes, associated_data: bytes | None) -> bytes:
        encrypted = self._counter_mode(nonce, data)
        return encrypted + self._tag(nonce, encrypted, associated_data or b"")

    def decrypt(self, nonce: bytes, data: bytes, associated_data: bytes | None) -> bytes:
        encrypted, tag = data[:-_BLOCK], data[-_BLOCK:]
        if not compare_digest(tag, self._tag(nonce, encrypted, associated_data or b"")):
            raise ValueError("the tag does not fit the data")
        return self._counter_mode(nonce, encrypted)

    def _encrypt_block(self, block: bytes) -> bytes:
        state = _xor(block, self._round_keys[0])
        for number, key in enumerate(self._round_keys[1:], 2):
            state = bytes(_S_BOX[state[at]] for at in _SHIFTED_ROWS)
            if number < len(self._round_keys):
                state = _mixed_columns(state)
            state = _xor(state, key)
        return state

    def _key_stream(self, nonce: bytes, counter: int) -> bytes:
        if len(nonce) != _NONCE:
            raise ValueError(f"a nonce has {_NONCE} bytes")
        return self._encrypt_block(nonce + counter.to_bytes(4))

    def _counter_mode(self, nonce: bytes, data: bytes) -> bytes:
        blocks = (self._key_stream(nonce, 2 + at // _BLOCK) for at in range(0, len(data), _BLOCK))
        return _xor(data, b"".join(blocks))

    def _tag(self, nonce: bytes, encrypted: bytes, associated_data: bytes) -> bytes:
        lengths = (8 * len(associated_data)).to_bytes(8) + (8 * len(encrypted)).to_bytes(8)
        digest = 0
        for part in (associated_data, encrypted, lengths):
            for at in range(0, len(part), _BLOCK):
                block = part[at : at + _BLOCK].ljust(_BLOCK, b"\0")
                digest = _product(digest ^ int.from_bytes(block), self._hash_key)
        return _xor(digest.to_bytes(_BLOCK), self._key_stream(nonce, 1))
