"""`store`: members, leadership, backups and maintenance of the key space."""
