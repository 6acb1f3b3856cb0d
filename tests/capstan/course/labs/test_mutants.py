"""The mechanical changes of a file, and the entries that name them."""

import textwrap

import pytest

from capstan.course.labs.harmless import Entry, as_entries, read_entries
from capstan.course.labs.mutants import mutants_of, with_bounded_loops
from cluster.base.errors import UsageError


def changes(body):
    text = f"def f():\n{textwrap.indent(body, '    ')}\n"
    mutants = mutants_of("a.py", text)
    for mutant in mutants:
        compile(mutant.apply(text), "a.py", "exec")
    return sorted(mutant.new for mutant in mutants if mutant.new != "pass")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("a < b", ["a <= b", "a > b", "a != b"]),
        ("(a) >= (b)", ["(a) > (b)", "(a) <= (b)", "(a) == (b)"]),
        ("a == b is not c", ["a != b is not c", "a == b is c"]),
        ("a not  in b", ["a in b"]),
        ("a + b", ["a - b"]),
        ("a -= b", ["a += b"]),
        ("a * b | c", ["a / b | c", "a * b & c"]),
        ("a or b", ["a and b", "False or b", "a or False"]),
        ("a and not b", ["a or not b", "True and not b", "a and True", "a and b"]),
        ("g(0)", ["g(1)", "g(-1)"]),
        ("g(0.5, True)", ["g(1.0, True)", "g(0.25, True)", "g(0.5, False)"]),
        ("g(-a)", ["g(a)"]),
        ("a[b:c]", ["a[None:c]", "a[b:None]"]),
        ("any(a)", ["all(a)"]),
        ("g(min(a, b % c))", ["g(max(a, b % c))", "g(a)", "g((b % c))"]),
        ("a, *b = c", ["_, *b = c", "a, *_ = c"]),
        ("a = b = c", ["_ = b = c", "a = _ = c"]),
        ("a if b else c", ["a if True else c", "a if False else c", "a if not b else c"]),
        ("[a for a in b if c]", [f"[a for a in b if {test}]" for test in ("True", "False", "not c")]),
        ("while a in b: pass", [f"while {test}: pass" for test in ("True", "False", "a not in b")]),
        ("match a:\n case B(c=True): pass", ["case B(c=False): pass"]),
        ("match a:\n case B() if c: pass", [f"case B() if {test}: pass" for test in ("True", "False", "not c")]),
        ("g('äö', a + b)", ["g('äö', a - b)"]),
        ("(a  # b < c\n == d)", ["!= d)"]),
        ("g(f'{a + 1}')", []),
        ("a: int | None = b", []),
    ],
)
def test_each_kind_of_change(old, new):
    assert changes(old) == sorted(new)


SOURCE = '''
LIMIT = 3
class A:
    """A docstring."""
    def f(self):
        self.g()
        for a in self.b:
            self.g()
            break
        return None
'''


def test_statements_of_functions_are_dropped_and_equal_lines_are_counted():
    found = [(m.place, m.line, m.old, m.new, m.nth) for m in mutants_of("a.py", SOURCE, ["LIMIT"])]
    assert found == [
        ("a.py A.f", 6, "self.g()", "pass", 1),
        ("a.py A.f", 8, "self.g()", "pass", 2),
        ("a.py A.f", 9, "break", "pass", 1),
    ]


def test_a_mutant_stays_the_same_when_other_lines_change():
    edited = SOURCE.replace("class A", "OTHER = 3\n\nclass A").replace("def f(self):", "def f(self):\n        a = 1")
    assert set(mutants_of("a.py", SOURCE)) < set(mutants_of("a.py", edited))


def test_an_endless_loop_raises_and_another_ends_as_before():
    names = {}
    exec(with_bounded_loops("def f(n):\n    while(n := n - 1) or False:\n        pass\n    return 'ended'"), names)
    assert names["f"](1000) == "ended"
    with pytest.raises(StopIteration):
        names["f"](-1)


def test_printed_entries_name_their_mutants_once_they_have_a_reason(tmp_path):
    mutants = mutants_of("a.py", SOURCE + """def g(a):\n    if a == {"it's: #": '\\n'}: return True\n""")
    file = tmp_path / "harmless.yaml"
    file.write_text(as_entries(mutants))
    with pytest.raises(UsageError, match="either `why` or `labs`"):
        read_entries(file)
    file.write_text(as_entries(mutants).replace("why: ''", "why: It is a test."))
    assert {mutant for entry in read_entries(file) for mutant in entry.mutants} == set(mutants)


@pytest.mark.parametrize(("place", "count"), [("a.py", 5), ("a.py A", 3), ("a.py A.f", 3), ("a.py A.", 0), ("a.p", 0)])
def test_an_entry_for_later_labs_covers_a_file_a_class_or_a_function(place, count):
    assert sum(map(Entry(place, labs=["4"]).covers, mutants_of("a.py", SOURCE))) == count
