"""Makes the answer, words it, and renders it, in this order:

result      the answer as facts, from `table`, `findings`, `entrances`, `coverage`, and the `gate` with its `baseline`
ranking     orders the findings, and groups them into the items of a list
sentences   words these facts as the `Report` of `model`
formats     renders that report for the terminal, and as Markdown, HTML, JSON, JUnit and SARIF
"""
