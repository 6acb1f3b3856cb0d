"""Primary-backup replication with a view server, which is assumed not to crash. Servers keep nothing on a disk.

A member of a view is one start of a server, such as "server-1#2", so a server that has restarted counts as a new one.
If a primary crashes while it has no backup with its state, the service stops for good.
"""

import asyncio

PING_INTERVAL = 0.1
DEAD_AFTER = 0.5
CALL_TIMEOUT = 0.2
GIVE_UP_AFTER = 0.9
VIEW_SERVER = "viewserver-0"
NO_VIEW = {"number": 0, "primary": None, "backup": None}


async def ask(host, member, kind, body=None):
    """Return the body of the reply, or None if none comes in time."""
    try:
        return (await host.call(member.split("#")[0], kind, body, timeout=CALL_TIMEOUT)).body
    except TimeoutError:
        return None


async def view_server(host):
    view, acknowledged, heard = NO_VIEW, 0, {}
    while True:
        message = await host.receive("ping", "get_view")
        if message.kind == "ping":
            member = message.body["member"]
            heard[member] = host.monotonic()
            if member == view["primary"]:
                acknowledged = max(acknowledged, message.body["ready"])
            alive = [name for name, time in heard.items() if host.monotonic() - time < DEAD_AFTER]
            primary, backup = view["primary"] or member, view["backup"]
            if primary not in alive and backup in alive and acknowledged == view["number"]:
                primary, backup = backup, None
            if primary in alive and backup not in alive:
                backup = next((name for name in alive if name != primary), None)
            if (primary, backup) != (view["primary"], view["backup"]):
                view = {"number": view["number"] + 1, "primary": primary, "backup": backup}
            host.show(**view, acknowledged=acknowledged)
        message.reply(view)


class Server:
    def __init__(self, host):
        self.host = host
        self.me = f"{host.name}#{host.boot}"
        self.view = NO_VIEW
        self.ready = 0  # the latest view whose state this server has handed over or received
        self.registers = {}
        self.latest = {}  # client -> the id and the result of its latest request

    def role(self):
        return next((role for role in ("primary", "backup") if self.view[role] == self.me), "idle")

    async def ping(self):
        while True:
            view = await ask(self.host, VIEW_SERVER, "ping", {"member": self.me, "ready": self.ready})
            if view and view["number"] > self.view["number"]:
                self.view = view
            self.host.show(role=self.role(), view=self.view["number"], ready=self.ready)
            await asyncio.sleep(PING_INTERVAL)

    def execute(self, request):
        """Perform a request at most once, and return its result."""
        client, key, value = request["client"], request["key"], request.get("value")
        last_id, result = self.latest.get(client, (-1, None))
        if request["id"] <= last_id:
            return result  # no clerk waits any more for the answer to an older request
        if request["f"] == "read":
            result = self.registers.get(key)
        elif request["f"] == "write":
            self.registers[key], result = value, None
        else:
            result = self.registers.get(key) == value[0]
            if result:
                self.registers[key] = value[1]
        self.latest[client] = (request["id"], result)
        return result

    async def tell_backup(self, view, kind, body):
        """Repeat a message until the backup has accepted it. Return False if the view ends first."""
        while view["backup"] and not await ask(self.host, view["backup"], kind, {"view": view["number"], **body}):
            await asyncio.sleep(PING_INTERVAL / 2)
            if self.view != view:
                return False
        return True

    async def act_as_primary(self):
        while True:
            view = self.view
            if view["primary"] == self.me and self.ready < view["number"]:
                if await self.tell_backup(view, "transfer", {"registers": self.registers, "latest": self.latest}):
                    self.ready = view["number"]
                continue
            message = await self.host.receive("request", timeout=PING_INTERVAL)
            if message is None:
                continue
            request = message.body
            leads = view == self.view and view["primary"] == self.me
            if leads and await self.tell_backup(view, "forward", {"request": request}):
                message.reply({"type": "ok", "value": self.execute(request)})
            else:
                message.reply(None)

    async def act_as_backup(self):
        while True:
            message = await self.host.receive("transfer", "forward")
            number = message.body["view"]
            if self.role() != "backup" or number != self.view["number"]:
                message.reply(False)
            elif message.kind == "transfer":
                if self.ready < number:
                    self.registers, self.latest = message.body["registers"], message.body["latest"]
                    self.ready = number
                message.reply(True)
            else:
                self.execute(message.body["request"])
                message.reply(True)


async def server(host):
    self = Server(host)
    await asyncio.gather(self.ping(), self.act_as_primary(), self.act_as_backup())


async def clerk(host):
    view = NO_VIEW
    while True:
        message = await host.receive("read", "write", "cas")
        request = {**message.body, "client": message.sender}
        deadline = host.monotonic() + GIVE_UP_AFTER
        answer = None
        while answer is None and host.monotonic() + 2 * CALL_TIMEOUT < deadline:
            if view["primary"]:
                answer = await ask(host, view["primary"], "request", request)
            if answer is None:
                view = await ask(host, VIEW_SERVER, "get_view") or view
                await asyncio.sleep(PING_INTERVAL / 5)
        message.reply(answer or {"type": "unknown"})
