"""Campaigns: one scenario under thousands of seeds, on all cores or on a Dask cluster, and the smallest failing one.

Start at `driver.py`. Runs are those of `capstan.execution` in the simulator, which repeat to the byte.
The command line words and prints what a driver reports.
"""
