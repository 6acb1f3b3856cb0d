"""The trials of the labs on Raft: elections, the log, disks, reads, snapshots and changes of members."""
