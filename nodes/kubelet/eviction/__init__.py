"""The eviction manager, which ends pods when their node runs short of memory or disk.

`manager.py` measures the pods and acts. The rest is pure: `pressure.py` follows the thresholds over time, `victims.py`
chooses pods, and `qos.py` says what a pod's class and priority mean for admission and for the kernel.
"""
