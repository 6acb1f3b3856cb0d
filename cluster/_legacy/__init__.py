"""All that keeps the programs of earlier releases working. The `__init__.py` of each top package installs it.

paths       where each package of an earlier release lies today
finder      makes an old path name the module at the new place, and gives a module its old names
names       finds an old name, member or argument by the rows, and warns
rows_*      the modules, names and arguments of one release that are gone or were renamed
adapters    code that does what an old name did; it is imported only when a program asks for that name
"""
