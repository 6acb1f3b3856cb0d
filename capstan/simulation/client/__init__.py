"""What a program holds of a simulated cluster that another process runs.

world           its `World`
link            the connection, and the turns in which the cluster waits for the program
clock           puts the timers of some tasks on the cluster's clock
bus             a host of the program's on the simulated bus
user_requests   keeps a user's reads from moving the time, and notes the writes
disk            reads the disk of a simulated host
"""
