"""The library under the command line: one object for a running cluster, and all that it needs.

`handle.AsyncCluster` is that object; the commands, the live page, the gym, the pytest fixture and the public package
`capstan` all use it.
"""
