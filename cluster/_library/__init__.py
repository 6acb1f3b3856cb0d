"""The library that commands, the live page, the Python API and `survive` all call to start, reach and break a cluster.

spec            the options of `up`, and the spec that follows from them
lifecycle       starts and stops a cluster, makes its keys, and knows where clusters are
connection      a cluster that is up: `RunningCluster` is the one object for it
simulation      a simulated cluster that stays up: its process, its clients and the control of its time
injection       lists, carries out and ends the faults on such a cluster
objects         reads manifests and applies them, as kubectl does
storage         backups, and what lies on the disks of the store's members
experiments     runs and sweeps of scenarios, their folders and their results
explanation     gathers what `why` needs, and asks it
messages        what the messages on the bus said
doctor          what is wrong with a cluster, and what mends it
federation      several clusters under a hub
real_hunt       hunts on real containers
notebook        shows a cluster in a notebook
output_filter.py  masks secret values on their way to a terminal or a page
private_files.py  writes a file that has to keep a secret value
notices.py      the one place where the library writes to the terminal
"""
