"""Reads the ChaosEngines of Litmus as scenarios."""
