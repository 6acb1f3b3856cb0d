"""The properties of atomic commitment, judged from the decisions of a whole run."""

TIME_TO_FINISH = 4  # seconds; less than the scenario's `settle`


def violated(reason, *decisions):
    return {"verdict": "violated", "reason": reason, "decisions": [decision["index"] for decision in decisions]}


def atomic_commitment(run):
    participants = {name for name in run["hosts"] if name.startswith("participant-")}
    prepared, outcomes, finished = {}, {}, set()
    for decision in run["decisions"]:
        host, transaction = decision["host"], decision["subject"]
        if decision["rule"] == "prepared":
            prepared.setdefault((host, transaction), decision)
            continue
        finished.add((host, transaction))
        first = outcomes.setdefault(transaction, decision)
        if first["rule"] != decision["rule"]:
            return violated(f"{transaction} was both committed and aborted", first, decision)
        if decision["rule"] == "commit" and any((name, transaction) not in prepared for name in participants):
            return violated(f"{transaction} was committed although not all had voted for it", decision)
    end = max((decision["time"] for decision in run["decisions"]), default=0)
    for (host, transaction), decision in prepared.items():
        if (host, transaction) not in finished and decision["time"] < end - TIME_TO_FINISH:
            return violated(f"{host} has voted for {transaction}, and never finished it", decision)
    commits = sum(decision["rule"] == "commit" for decision in outcomes.values())
    return {"verdict": "ok" if commits else "unknown", "reason": f"{commits} of {len(outcomes)} transactions committed"}
