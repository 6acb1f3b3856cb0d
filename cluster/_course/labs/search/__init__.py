"""A bounded search over the orders of messages, timers, requests and crashes, beside the seeds.

    world.py      what a lab gives the search: a state of all hosts, the steps that can follow, and the rules
    explore.py    the breadth-first search, and the replay of an order; words.py reports them
    raft.py       the world of Raft's members; raft_host.py has one member
    once.py       the world of clients and a server

A lab names its world in lab.yaml, as `search`. A new world is a subclass of `World` and an entry in `explore.WORLDS`.
"""
