"""Reports of a run: the HTML report, the comparison of two runs, the CAP page, JUnit, and a summary for terminals.

`summary` writes for the terminal, and `page` the HTML, whose scripts and templates are in `assets`.

    explanation/   says why a run failed
    walkthrough/   tells in steps how the user's own hosts came to break a rule
    diagrams/      the data and the layout of the page's diagrams
    sweep/, cap/   the pages of a sweep and of the CAP experiment
"""
