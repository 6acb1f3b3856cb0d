"""A bounded search over the orders of messages, timers, requests and crashes, beside the seeds.

    world.py      what a lab gives the search: a state of all hosts, the steps that can follow, and the rules
    explore.py    the breadth-first search, and the replay of an order; words.py reports them
    raft.py       the world of Raft's members; raft_host.py has one member
    once.py       the world of clients and a server
    sweep.py      the search of labs 6 to 10 and 12 to 15, which plays the rows of cases that plans.py lists
    holding.py    holds back the k-th message of an operation, for held_service.py and held_raft.py
    fresh_rows.py makes the rows of the other held_*.py, whose cases each start a controller anew
    namesakes.py  replaces each kind of object by one of the same name; in twins.py two clients do the same in step
    stage.py      runs a service on a stand-in for Raft, for the cases of mixtures.py, leftovers.py and texts.py

A lab names its world in lab.yaml, as `search`. A new world is a subclass of `World` and an entry in `explore.WORLDS`.
It may name an entry of `plans.PLANS` instead.
"""
