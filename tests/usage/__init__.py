"""The record of what each test uses, from which `make quick` chooses its tests. `make usage` renews it.

A *unit* is something that a test can use. Its name says what it is:

    store/codec.py::encode      a function or a method has run, or a function inside it
    store/codec.py::<module>    the module was imported
    docs/README.md              the file was read, or named to a program
    scenarios/                  the folder was listed

The modules of this package are:

    definitions     splits a Python file into functions, classes and names, and says what each of them mentions
    instrument      puts a probe into every function, in the byte code and the compiled cores of a clone
    probe           the code that those probes call, in every process of the clone
    plugin          the pytest plugin that collects each test's marks
    recording       runs the tests in such a clone, and reads their marks
    record          the file `record.xz`, and how the tests' marks become its rows
    checkout        the questions that go to git

coverage.py and pytest-testmon, which builds on it, write their data when a process ends, while our tests kill their
processes. `sys.monitoring` needs Python 3.12, and reports a function only once to a process that outlives a test.
None of the three sees compiled cores or data files.
"""
