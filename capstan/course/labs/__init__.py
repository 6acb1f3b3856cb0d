"""The course: a student's module takes the place of a pure core, and is judged under seeded faults.

The module runs in a process of its own (`process`), called by a thin shell (`shells`). Time, network, disks, seeds and
rules stay in the grader's process (`simulation`, `trials`), which believes nothing but the values that calls return.
`process/forks` gives each start of a host a process of its own, and `isolation` confines all of them.
A wheel carries a copy of the folder `labs` as `cluster/labs/course`.
"""
