"""A process beside a running cluster that has the command line imported, and forks to carry out short commands.

Importing takes twenty times as long as what `get pods` or `isolate` then does, and asyncio, ZeroMQ and click alone take
about as long as two calls of kubectl. The first such command starts the server, which ends with its cluster.

client     hands a command over with its streams, folder and variables; it must import as little as possible
__main__   the server

`up` does not start the server, because scripts and tests that never call such a command would pay for it.
"""
