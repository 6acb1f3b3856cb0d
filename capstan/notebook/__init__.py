"""Shows a cluster or a federation in a notebook. The HTML is in the report's assets/notebook.html.j2.

glance    reads the hosts and faults of a cluster without disturbing it
clusters  words a cluster or a federation
machines  renders machines and faults, also for a `Status`
"""
