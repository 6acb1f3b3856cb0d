"""`check-operator` compares what an operator does under faults of its watches and crashes with what it does without.

check      plays the runs and gives the verdict
steps      reads what the user does to the operator's objects
trial      one run: it starts the operator (`command`, `pod`) behind the `proxy`, and waits by the `clock`
compare    the record of a run, and how it differs from the runs without a fault; `refusals` has the failed writes
faults     the faults that are the same for every operator
cases      derives further faults from the runs without one, and `aimed` carries them out
"""
