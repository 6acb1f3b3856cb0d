"""YAML and what kubectl reads in it. tests/kubectl/test_files.py asks kubectl itself."""

TEXTS = "22:30 1:30:00 = yEs nULL _1 ._5 1e400 2001-01-01 2001-01-01T10:00:00Z << 1,5 0x1p2 .e1 1.2.3 “a”".split()
VALUES = {
    **{text: text for text in TEXTS},
    **{"y": True, "N": False, "on": True, "OFF": False, "~": None, "Null": None, "'y'": "y"},
    **{"1e3": 1000, "0644": 420, "0o644": 420, "089": 89, "-0X1f": -31, "0b11": 3, "1_000": 1000, "+1": 1},
    **{"+.5": 0.5, "1.": 1, "3.0": 3, "1.10": 1.1, "1e-7": 1e-7, "1e-5": 1e-5, "1234e56": 1.234e59},
    "9223372036854775807": 2**63 - 1,
    "{a: 1, a: 2}": {"a": 2},
    "{<<: {a: 2, b: 3}, a: 1}": {"a": 1, "b": 3},
    "{a: 1, <<: {a: 2}}": {"a": 2},
    "{<<: [{a: 1}, {a: 2, b: 3}]}": {"a": 1, "b": 3},
    "{'<<': 1}": {"<<": 1},
    "{y: 1, 010: 2, 1.10: 3, 1e7: 4, 9000: 5}": {"true": 1, "8": 2, "1.1": 3, "1e+07": 4, "9000": 5},
    "[!!binary aGk=, !own 12, !!str 12, !!int '12', !!float 1]": ["hi", "12", "12", 12, 1],
    "[&a 1, &a 2, *a]": [1, 2, 2],
    "a:\t1\t# tabs": {"a": 1},
    "a && b > ü 🎉": "a && b > ü 🎉",
    "|\n    the last line": "the last line\n",
}


def manifest(words):
    head = "apiVersion: shop.example/v1\nkind: Backup\nmetadata: {name: nightly}\nspec:\n  values:"
    return head + "".join(f"\n  - {word}" for word in words)


def each_line_marked(text, code):
    return "".join(f"\ufeff{line}" for line in text.splitlines(keepends=True)).encode(code)


SAVED = {
    "clean": lambda text: text.encode(),
    "notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "old mac": lambda text: text.replace("\n", "\r").encode(),
    "powershell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "utf-16 big-endian": lambda text: f"\ufeff{text}".encode("utf-16-be"),
    "utf-16 without a mark": lambda text: text.encode("utf-16-le"),
    "utf-32": lambda text: text.encode("utf-32"),
    "utf-32 without a mark": lambda text: text.encode("utf-32-be"),
    "joined": lambda text: each_line_marked(text, "utf-8"),
    "joined utf-16": lambda text: each_line_marked(text, "utf-16-le"),
    "final ctrl-z": lambda text: text.replace("\n", "\r\n").encode() + b"\x1a",
}
