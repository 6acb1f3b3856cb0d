"""A solution's process: `client` in the grader, `worker` with `modules` and `guards` in it, `values` between them."""
