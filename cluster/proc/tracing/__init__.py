"""Gives a container a wrong clock and failing volumes, by following its system calls with ptrace while a fault lasts.

    tracer.py    the process that follows the threads of one container, and the fork server's handle of it
    calls.py     a system call at which a thread has stopped
    clock.py     what a clock fault does to a call, and how the vDSO is made to make one
    volumes.py   what a volume fault does to a call

That needs no compiler, root or FUSE, and reaches static programs too. It is written for x86_64.
"""
