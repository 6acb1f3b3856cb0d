"""The upload says which scale its marks have, and its feedback has the type that its name promises."""

import re

import pytest

from capstan.course.labs.handins.pdf import text_pdf
from cluster.base.errors import UsageError
from tests.capstan.course.labs.uploads import uploaded

POINTS = "    Points Possible,,,,20.00\n"
CANVAS = f"Student,ID,SIS Login ID,Section,Lab 1 (5)\n{POINTS}Ada,11,ada,x,\n"
FILE = "ada_11_501_once.py"


@pytest.mark.parametrize(
    "table",
    [
        CANVAS,
        CANVAS.replace(" ", "\N{NO-BREAK SPACE}"),
        CANVAS.replace("    Points Possible", ",,,,Publicación manual\nPuntos posibles"),
        "Student,ID,Abschnitt,Lab 1 (5)\n    Mögliche Punkte,,,20\nAda,11,x,",
        "Section,ID,Student,Lab 1 (5)\n,,Points Possible,20\nx,11,Ada,",
        "name;Lab 1\nMax points;20.0\nAda;",
    ],
)
def test_the_scale_is_found(tmp_path, table):
    result = uploaded(tmp_path, table, FILE)
    assert result.rows[-1][-1] == "16.8"
    assert "out of 20; upload it" in result.text
    assert "no mark" not in result.text


@pytest.mark.parametrize("table", [CANVAS.replace(POINTS, ""), CANVAS.replace("20.00", ""), "name,Lab 1\nAda,"])
def test_an_unknown_scale_is_warned_of_and_can_be_given(tmp_path, table):
    unknown = uploaded(tmp_path / "unknown", table, FILE)
    assert unknown.rows[-1][-1] == "84"
    assert "out of 100; read the warning" in unknown.text
    given = uploaded(tmp_path / "given", table, FILE, out_of=20)
    assert (given.rows[-1][-1], "Warning" in given.text) == ("16.8", False)


@pytest.mark.parametrize("cell", ["1.000", "0", '"1,2,3"', "20\nPoints Possible,,,,30"])
def test_a_doubtful_scale_is_refused(tmp_path, cell):
    with pytest.raises(UsageError, match="--out-of"):
        uploaded(tmp_path, CANVAS.replace("20.00", cell), FILE)


def test_the_feedback_on_a_pdf_is_a_pdf(tmp_path):
    data = uploaded(tmp_path, CANVAS, "ada_11_501_report.PDF").feedback["ada_11_501_report.PDF"]
    assert data.startswith(b"%PDF-")
    assert b"84 of 100 points" in data


def test_the_index_of_a_pdf_leads_to_its_objects():
    data = text_pdf("a) \\ é ř\n" * 100)
    offsets = map(int, re.findall(rb"(\d{10}) 00000 n", data))
    assert [data[at : at + 7] for at in offsets] == [b"%d 0 obj" % number for number in range(1, 8)]
    assert data.count(b"(a\\) \\\\ \xe9 r)") == 100


def test_feedback_does_not_take_the_name_of_another_type(tmp_path):
    result = uploaded(tmp_path, CANVAS, "ada_11_501_report.docx")
    assert list(result.feedback) == ["ada.txt"]
    assert "send the feedback yourself" in result.text


@pytest.mark.parametrize(
    "table",
    [
        CANVAS.replace("Points Possible", "Average"),
        CANVAS.replace(POINTS, "") + "Best so far,,,,20",
        "name,id,Lab 1 (5)\nBo,,20\nAda,11,",
    ],
)
def test_other_rows_with_figures_are_no_scale(tmp_path, table):
    assert "out of 100; read the warning" in uploaded(tmp_path, table, FILE).text


@pytest.mark.parametrize(
    ("table", "mark"),
    [
        (CANVAS.replace(",", ";").replace("20.00", "7,50"), "6,3"),
        (CANVAS.replace("20.00", '"1,001.00"'), "840.84"),
        ("name;Lab 1\nMax points;20,0\nAda;", "16,8"),
    ],
)
def test_a_sheet_keeps_its_decimal_mark(tmp_path, table, mark):
    assert uploaded(tmp_path, table, FILE).rows[-1][-1] == mark
