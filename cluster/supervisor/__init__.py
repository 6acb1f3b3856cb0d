"""The fork server and the supervisor: they start, watch and end the processes of a cluster, and its containers."""
