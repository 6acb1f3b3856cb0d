"""The components that run a student's solution in a whole cluster (docs/course/lab-cluster.md).

Each is one of the product's components with the student's core in the place of ours. It shows the core the cluster in
the terms of the lab's text, supplies what the lab leaves out, and stops its host when the core breaks a rule.

    folders     which part a student's folder replaces, and the checks before a start
    seam        calls of the student's code, and the five lines with which a host stops
    raft        a member of the store (labs 3 to 5)
    scheduler   the scheduler (lab 8)
    manager     the controller manager, with `daemonset` (lab 7), `lifecycle` and `lease` (lab 9)
    proxy       the proxy (lab 10)
"""
