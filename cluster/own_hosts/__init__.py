"""Hosts that run a function from the user's file, in both worlds (docs/reference/own-hosts.md).

component       what a world starts: it loads the file, and calls the function with a `Host`
face            `capstan.Host`, with its `inbox`, `disk`, `store` and `api`; it wraps what Capstan's components use
showing         turns the calls of `Host.show` into differences for the journal
rules           loads and asks the function of an `invariant` or an `eventually`
workload_calls  finds the line of a wrong answer to a workload's client, and the operations that are never received
loading         executes the file anew for each boot, and checks the function against its arguments
in_memory       does the same for a function that was given as an object, as from a notebook's cell
rewriting       adds the calls of `guard` to the file's syntax tree
guard           ends a host whose code spins, floods the bus or fails in the background, and orders its sets
limits          ends a host that piles up messages, files, tasks or records
watchdog        ends a host that blocks its thread
stalls          decides when a host has blocked for too long
stacks          reads from a thread's stack whose code it runs
endless_iterators  makes the guard count the items of itertools' endless iterators
mistakes        reports an exception at the user's own lines
host_logging    gives each boot a `logging` that writes to the host's log
repeatability   finds the uses of real time, chance, threads and sockets

`cluster.config.added_hosts` has the values that say which hosts a cluster gets.
"""
