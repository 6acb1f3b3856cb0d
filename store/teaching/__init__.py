"""What members do for a class that watches them.

initial_logs    the options `logs` and `term`: what the members' disks have before their first start
raft_state      what a member of our Raft shows with the option `show`
replica_state   what a replica of the engine `eventual` shows with it
writes          a write in a few characters
"""
