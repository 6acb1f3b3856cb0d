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

`cluster/sim` implements this on virtual time from one seed, `cluster/proc` with OS processes, ZeroMQ and files.
`tests/conformance` runs the same tests on both.

    host, interface   `Host`, which a component uses, and `World`, which a scenario uses
    choices           what a simulated run does otherwise than chance would have
    routine           times the periodic work that a simulation may skip
    cpu/              the finite CPU of a simulated machine
    starvation        decides when the real machine is too busy for the cluster's timers
    program_exit      how a master's program ends by itself in order to be started again
    replacement       a component of the user's in the place of one of ours
    in_process        lists the clusters that a browser serves
    unwritten_disk    ignores the writes to a disk that is only looked at
"""
