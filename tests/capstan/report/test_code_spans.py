"""Our own code is shown as code in pages and Markdown, and a user's backticks and markup stay text."""

from capstan.report.code_spans import ours
from capstan.report.explanation.section import section
from capstan.report.templates import with_code
from capstan.survival.report.formats import markdown, page
from capstan.survival.report.result import Survival
from capstan.survival.report.sentences import report_of
from capstan.survival.trials.cells import Cell


def as_html(sentence):
    return with_code(section("", 0, 0, [sentence], ()).sentences[0])


def test_only_the_backticks_of_our_wording_make_code():
    sentence = ours("The fault `{}` met {}; answer `unknown`.", "a`<b>\x1b{}", "`x` <i>")
    assert as_html(sentence) == (
        r"The fault <code>a`&lt;b&gt;\x1b{}</code> met `x` &lt;i&gt;; answer <code>unknown</code>."
    )
    assert as_html("An Event says `x` <i>") == "An Event says `x` &lt;i&gt;"


def test_the_answer_of_survive_shows_our_commands_as_code():
    notes = ("Run `helm dependency build` in `a*b`.yaml.", "`kubectl <b>`")
    survival = Survival("sim", 10.0, False, {"web": "web"}, {"kill": {"web": Cell(problem="`oops`")}}, (), {}, notes)
    summary, html = markdown.render(report_of(survival)), page.render(report_of(survival))
    for expected in (r"Run `helm dependency build` in \`a\*b\`.yaml.", r"\`kubectl \<b\>\`", r"\`oops\`"):
        assert expected in summary
    for expected in ("Run <code>helm dependency build</code> in `a*b`.yaml.", "`kubectl &lt;b&gt;`", "`oops`"):
        assert expected in html
