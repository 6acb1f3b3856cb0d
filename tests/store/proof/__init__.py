"""Random tests of the store: the runs of `capstan hunt store`, in which every check has to hold.

`random_run` runs one seed. `search` shows that the checks find planted bugs (tests/store/bugs). See
docs/contributing/testing.md.
"""
