"""The public part of the course: `raft`, which students import. The grader is in `cluster._course.labs`."""
