"""What a component may use, and the two worlds in which it runs.

The contract:

- A component is `async def run(host, config)`. It uses the clock, bus, disk and random numbers of its host and no
  others. Waiting is plain asyncio; each world has its own event loop.
- The bus promises nothing: a message may be lost, late, repeated or overtaken. Bodies are packed when they are sent, in
  both worlds. Messages of one link arrive in order unless a fault reorders them; components must not rely on that.
- What the disk has synced survives any crash. What it has not may be lost, or torn at any byte.
- A crash runs no `finally`. A paused component does not notice its pause. A message may outlive its reader's restart.
- A fault is data and acts on messages by sender, receiver and kind. Once `World.fault` has returned it is in force.
- A scenario uses `World` (interface.py) and never a component.

`sim/` implements this on virtual time from one seed, `proc/` with OS processes, ZeroMQ and files. `tests/conformance`
runs the same tests on both. `wire` packs messages, and `rpc`, `rpc_batching` and `stream` build requests and streams on
the bus. `refusals` ends those at once whose server's process has ended on a running machine. `retransmission` gives
the store's members the stalls of TCP. `decisions` is the form in which a component records why it has acted,
`hindrances` records what the rules of faults have hit, and `reasons` lists all events that explain something.
`raft_summary` is what a journal keeps of Raft's messages, and `message_filter` chooses messages for a reader.
`timer_notes` notes the timers that the map draws, and `in_process` lists the clusters that a browser serves.
`shown_states` is the form in which the user's hosts show their states, and `state_words` puts those into words.
`held_faults` is the record of the faults in force, which both worlds keep.
`program_exit` is how a master's program ends by itself in order to be started again.
`routine` times the periodic work that a simulation may skip. `cpu` is the finite CPU of a simulated machine.
`starvation` decides when the real machine is too busy for the cluster's timers.
"""
