"""Draws what a student might do in a tab, for the comparisons of a link with its repetition."""

from random import Random

WEB = "create deployment web --image nginx --replicas 3"


def play(tab, seed):
    """Returns the link to the end of it."""
    rng = Random(seed)
    tab.type(f"up --seed {seed}")
    tab.type(WEB)
    for _ in range(6):
        machine = f"{rng.choice(('master', 'worker'))}-{rng.randrange(3)}"
        commands = (f"poweroff {machine}", "kill 'one of members'", "loss 20% --for 1s", "heal --all", "status")
        if rng.random() < 0.5:
            tab.ask("type", text=rng.choice(commands))
        else:
            tab.attempt("strike", entry={rng.choice(("isolate", "pause")): machine, "for": "1s"})
        tab.ask("time", id="step", text=f"{rng.choice((0.05, 0.4, 1.2))}s")
        if rng.random() < 0.5:
            tab.ask("time", id="run", text=rng.choice(("1", "max")))
    tab.ask("time", id="stop")
    return tab.ask("link")["link"]
