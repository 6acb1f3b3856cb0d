"""A simulated cluster that stays up, in one process, and whose time is its user's (`up --world sim`).

That process speaks the supervisor's protocol on the same socket, and writes the same journals and logs. So a `Session`
reaches it as it reaches a cluster of processes, and nothing above the session is written twice.

All that reaches the simulation from outside is an *input*, also a message that only reads. It is logged with its time
and applied between two instants, so the seed and the log repeat the cluster exactly. Going back is such a repetition.

A program that uses the cluster has its timers on the cluster's clock. Time stands still while the program reacts, so
an experiment gives the same result at any speed. A stopped cluster moves only while a program *drives* it.

    files.py        what such a cluster has in its folder
    launch.py       starts and ends its process
    input_log.py    the log of inputs
    commands.py     finds the users' commands in that log, and where going back cuts it
    bursts.py       finds the pauses between changes, in which a replay can begin
    progress.py     how far a repetition is, and how to interrupt it
    server          that process
    client          what a program that uses the cluster holds
    control.py      stops the time, steps, and goes back: for the command, the page and Python
    choosing.py     makes a user's choices, and shows what can be chosen
    stale_requests.py  finds the stale reads among those choices
    playing.py      lets the cluster play a scenario
    actions.py      what its users have done
    noting.py       adds the faults and changes that Capstan makes for them to those actions
    writes.py       describes a user's write as such an action
    outcomes.py     compares where two sequences of inputs have led

These write the actions as a scenario:

    scenario.py         writes its text
    saved_timeline.py   orders the actions into its entries, and lists what is left out
    saved_choices.py    keeps the choices that a run can repeat
    saved_objects.py    follows the objects that those entries write
    saved_machines.py   follows the workers and members that they add and remove
"""
