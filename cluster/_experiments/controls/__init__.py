"""A control repeats an experiment without the one mechanism that a check is about. The check should then fail.

control     what a control is
of_*        the tables that choose the controls of a check
claims      the checks and awaits of a run that need a control, and what they say in another run
choice      the controls of one claim
judging     what the control runs show about each claim, and the verdict that follows
"""
