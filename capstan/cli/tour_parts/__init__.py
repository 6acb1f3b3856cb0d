"""The parts of the command `tour`.

stages      the first and the last step, and all else that differs between real processes and the simulator
steps       the four steps in between, which are the same in both worlds
shop        `survive` on the shipped shop, when the cluster has stopped
report      what was printed, measured and expected
watcher     a watch on several kinds of objects
"""
