"""The controllers of a federation, after Karmada and the Multi-Cluster Services API.

The hub's controllers read and write the hub alone. A link's controllers work between the hub and one member: in the hub
for a member that is pushed to, and in that member's agent for one that pulls. `controllers.py` lists both.
"""
