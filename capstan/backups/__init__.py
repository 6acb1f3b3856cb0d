"""What a cluster has stored: its backups, and the disks of its members, which are read without asking a process."""
