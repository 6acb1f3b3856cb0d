"""Makes the answer, words it, and renders it, in this order:

result      the answer as facts, from `table`, `findings`, `entrances`, `coverage`, and the `gate` with its `baseline`
sentences   words, groups and orders these facts into the `Report` of `model`
formats     renders that report for the terminal, and as Markdown, HTML, JSON, JUnit and SARIF
"""
