"""Reads compressed tar files once, from front to back, with their digests and within limits."""

import gzip
import hashlib
import tarfile
import zlib
from collections.abc import Iterator
from compression import zstd
from typing import IO, Any, Protocol, cast

CHUNK = 1 << 20
FREE_BYTES, MAX_RATIO = 10**9, 200
"""Compressed data may unpack to FREE_BYTES plus MAX_RATIO times its own size. So a small file of endless zeros is
refused within seconds, long before it reaches an absolute limit."""
_GZIP, _ZSTD = b"\x1f\x8b", b"\x28\xb5\x2f\xfd"
_OTHERS = {b"BZh": "bzip2", b"\xfd7zXZ\0": "xz"}


class BadImage(Exception):
    """The data of an image is damaged, past a limit, or not for this machine. The caller adds where it came from."""

    def __init__(self, message: str, remedy: str = "") -> None:
        super().__init__(message)
        self.remedy = remedy


class Readable(Protocol):
    def read(self, size: int, /) -> bytes: ...


class Digesting:
    """A stream that counts and hashes what is read from it."""

    def __init__(self, source: Readable) -> None:
        self._source = source
        self._hash = hashlib.sha256()
        self._ahead = b""
        self.count = 0

    @property
    def digest(self) -> str:
        return f"sha256:{self._hash.hexdigest()}"

    def peek(self, size: int) -> bytes:
        while len(self._ahead) < size and (more := self._source.read(size - len(self._ahead))):
            self._ahead += more
        return self._ahead[:size]

    def read(self, size: int, /) -> bytes:
        data, self._ahead = self._ahead[:size], self._ahead[size:]
        if len(data) < size:
            data += self._source.read(size - len(data))
        self._hash.update(data)
        self.count += len(data)
        return data

    def drain(self) -> None:
        while self.read(CHUNK):
            pass


def is_compressed(start: bytes) -> bool:
    """Returns whether a file that begins so is compressed. Raises BadImage unless that is by gzip or zstd."""
    for magic, name in _OTHERS.items():
        if start.startswith(magic) and start[257:262] != b"ustar":
            raise BadImage(f"it is compressed with {name}", "use gzip, zstd or no compression")
    return start.startswith((_GZIP, _ZSTD))


class Decompressed:
    """The plain bytes of a stream that is compressed with gzip, with zstd or not at all, `limit` of them at most."""

    def __init__(self, source: Digesting, limit: int) -> None:
        self._source, self._limit, self._count = source, limit, 0
        self._plain: Readable = source
        self._errors: tuple[type[Exception], ...] = (gzip.BadGzipFile, zlib.error)
        start = source.peek(tarfile.BLOCKSIZE)
        if is_compressed(start) and start.startswith(_GZIP):
            self._plain = gzip.GzipFile(fileobj=cast(Any, source), mode="rb")
        elif start.startswith(_ZSTD):
            self._plain, self._errors = zstd.ZstdFile(cast(Any, source)), (zstd.ZstdError,)

    def read(self, size: int, /) -> bytes:
        try:
            data = self._plain.read(size)
        except EOFError:
            raise BadImage("it is cut off") from None
        except self._errors as error:
            raise BadImage(f"its compressed data is damaged ({error})") from None
        self._count += len(data)
        if self._count > self._limit:
            raise too_large(self._limit)
        if self._count > FREE_BYTES + MAX_RATIO * self._source.count:
            limit = f"{FREE_BYTES / 10**9:g} GB plus {MAX_RATIO} times its compressed size"
            raise BadImage(f"it unpacks to more than the limit of {limit}", "leave its large empty files out")
        return data


def too_large(limit: int) -> BadImage:
    return BadImage(f"it unpacks to more than the limit of {limit / 10**9:g} GB", "keep large data in a volume")


class _Forward:
    """Lets `tarfile` seek in a stream, forwards only. It refuses a header that is too long to hold in memory."""

    def __init__(self, source: Readable) -> None:
        self._source, self._position = source, 0
        self.last = b""

    def read(self, size: int) -> bytes:
        if not 0 <= size <= 2 * CHUNK:
            raise BadImage("a header of its tar file is too long")
        self.last = self._source.read(size)
        self._position += len(self.last)
        return self.last

    def tell(self) -> int:
        return self._position

    def seekable(self) -> bool:
        return True

    def seek(self, position: int) -> None:
        if position < self._position:
            raise BadImage("a header of its tar file is damaged")
        while self._position < position and self.read(min(CHUNK, position - self._position)):
            pass


def tar_entries(source: Digesting) -> Iterator[tuple[tarfile.TarInfo, tarfile.TarFile]]:
    """Yields each entry of a tar stream. Its contents must be read before the next. Raises BadImage."""
    if not source.peek(1):
        return
    stream = _Forward(source)
    try:
        with tarfile.open(fileobj=cast(IO[bytes], stream), mode="r:", encoding="utf-8") as tar:
            while (entry := tar.next()) is not None:
                yield entry, tar
                cast(Any, tar).members.clear()
                stream.seek(tar.offset)
                # Some builders left out the padding of the last file, which Go's reader accepts.
                if entry.offset_data + entry.size <= stream.tell() < tar.offset:
                    return
    except (tarfile.TarError, ValueError, RecursionError) as error:
        raise BadImage(f"it is cut off, or is no tar file ({error})") from None
    if stream.last.strip(b"\0"):  # tarfile takes a damaged header for the end
        raise BadImage("a header of its tar file is cut off or damaged")


def contents(tar: tarfile.TarFile, entry: tarfile.TarInfo) -> Iterator[bytes]:
    """Yields the bytes of a regular file in pieces."""
    file = tar.extractfile(entry)
    assert file is not None
    try:
        while piece := file.read(CHUNK):
            yield piece
    except tarfile.TarError:
        raise BadImage(f"it is cut off in {entry.name!r}") from None
