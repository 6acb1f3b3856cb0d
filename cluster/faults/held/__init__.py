"""The one record of the faults in force, which the supervisor and the simulator both keep.

A fault *holds* hosts down or paused, and the clocks of machines at a setting. A host is down while any fault holds it
down, else paused while any holds it paused. A clock shows the setting of the fault that began last. Faults of links,
disks and containers are rules, which add up by themselves; the record only knows whose each rule is.

A request may name the fault that it belongs to (`owners.as_fault`). Then `restart`, `resume`, `poweron` and a true
clock only give up that fault's own hold. Without a name they *overrule* all holds, and `crash`, `pause`, `poweroff` and
a wrong clock make a fault of their own.

Every fault and rule has an owner, and `release` ends all of one owner. A rule that another fault has to replace is only
*lent* to that fault, and is in force again at its end. So is all that a run overrules, if the run `borrows`.

    owners     whose a request is
    record     the pure core for hosts and clocks
    rules      the pure core for rules
    machines   what the record needs of a world
    service    the shell, which carries out requests and brings hosts to the state that the record wants
    listing    the faults in force as a `status` has them
"""
