"""A control repeats an experiment without one mechanism. A check should then fail.

control     what a control is
catalogue   the control of each mechanism, and the checks that it can turn red
changes     the controls that change more of a scenario than its `disabled`
claims      the checks and awaits of a run that a control can turn red, and what they say in another run
choice      the controls of a run
judging     what the control runs show about each claim, and the verdict that follows
"""
