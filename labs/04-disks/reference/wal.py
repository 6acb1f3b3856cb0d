"""A write-ahead log. A record: the checksum of the rest, the length of the data, the data."""

from zlib import crc32


class Log:
    def __init__(self, disk):
        self.disk = disk

    def recover(self):
        data, at, records = self.disk.read(), 0, []
        while at + 8 <= len(data):
            end = at + 8 + int.from_bytes(data[at + 4 : at + 8])
            if end > len(data) or crc32(data[at + 4 : end]) != int.from_bytes(data[at : at + 4]):
                break
            records.append(data[at + 8 : end])
            at = end
        self.disk.truncate(at)
        return records

    def append(self, records):
        for record in records:
            body = len(record).to_bytes(4) + record
            self.disk.append(crc32(body).to_bytes(4) + body)
        self.disk.sync()
