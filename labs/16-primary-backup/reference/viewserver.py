"""The view server, which is given. To it each start of a server is a member of its own."""

DEAD_SECONDS = 0.5


async def run(host):
    number, ready = 0, 0
    primary = backup = None
    pinged = {}
    while True:
        message = await host.receive("ping", "primary")
        if message.kind == "primary":
            message.reply(primary and primary[0])
            continue
        member, now = (message.sender, message.body["boot"]), host.monotonic()
        pinged[member] = now
        alive = [each for each in pinged if now - pinged[each] < DEAD_SECONDS]
        if member == primary:
            ready = max(ready, message.body["ready"])
        before = primary, backup
        primary = primary or member
        if primary not in alive and backup in alive and ready == number:
            primary, backup = backup, None
        if primary in alive and backup not in alive:
            backup = next((each for each in alive if each[0] != primary[0]), None)
        if (primary, backup) != before:
            number += 1
        host.show(view=number, ready=ready, primary=primary[0], backup=backup and backup[0])
        role = {primary: "primary", backup: "backup"}.get(member, "idle")
        message.reply({"number": number, "role": role, "backup": backup and backup[0]})
