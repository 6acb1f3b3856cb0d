"""Reports of a run: the HTML report, the comparison of two runs, the CAP page, JUnit, and a summary for terminals."""
