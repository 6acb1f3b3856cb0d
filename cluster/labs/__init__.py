"""The public part of the course: `raft`, which students import. The grader is in `capstan.course.labs`."""
