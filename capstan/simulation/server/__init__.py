"""The process of a simulated cluster. The first three modules know neither files, sockets nor the real clock.

simulation      the world, and what each input does to it
status          answers the questions that change nothing
balancer        passes kubectl's requests to an apiserver, from inside the simulation
pacing          decides how far time may go
steps           finds the next message or decision
recent          remembers the latest ones, for a step back
steering        makes a user's choices, or says why one is not possible
prospect        answers what can be chosen
following       follows a user's read or write through its messages
playing         runs a scenario inside the simulation
recorder        writes the journals and logs, and keeps the digest
timeline        one simulation with its inputs and files, and their repetition
own_code        notices that the user's files have changed before a repetition
checkpoints     frozen copies of the process, from which a repetition can begin
copies          such copies from before the users' changes, for replays without one of them
control_server  the control socket, and the turns in which time passes
api_ports       the ports for kubectl
gateway         HTTPS on those ports
http_writes     reads the details of a write from its request
taps            copies of messages for their readers
process         serves one timeline after the other
"""
