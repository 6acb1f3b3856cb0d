"""`make quick` runs the tests that a change can break, by the record in `tests/usage`.

change          which definitions and files differ between two versions of the checkout
references      which definitions mention a name
impact          which rows of the record a change reaches
order           which of them run first
choice          puts these four together, for the change and for the record's age
jobs            runs the rows in processes of pytest, until one fails or the time is over
plugin          the pytest plugin of those processes
mutants         draws mechanical mistakes
proof           measures how well all this works
"""
