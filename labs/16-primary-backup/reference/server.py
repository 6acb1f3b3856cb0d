"""A server, which is the primary, the backup or idle, as the view server says."""

import asyncio


def perform(registers, request):
    """Carries out a read, a write or a compare-and-set on a dict, and returns its result."""
    key = request["key"]
    if request["f"] == "read":
        return registers.get(key)
    if request["f"] == "write":
        registers[key] = request["value"]
        return None
    expected, new = request["value"]
    if registers.get(key) != expected:
        return False
    registers[key] = new
    return True


# BEGIN SOLUTION
PERIOD = 0.1


class Server:
    def __init__(self, host):
        self.host = host
        self.view = {"number": 0, "role": "idle", "backup": None}
        self.ready = 0  # the latest view whose state this server has handed over or received
        self.state = {"registers": {}, "latest": {}}

    async def ask(self, name, kind, body):
        try:
            return (await self.host.call(name, kind, body, timeout=PERIOD)).body
        except TimeoutError:
            return None

    async def ping(self):
        while True:
            view = await self.ask("viewserver-0", "ping", {"boot": self.host.boot, "ready": self.ready})
            self.view = view or self.view
            self.host.show(role=self.view["role"], view=self.view["number"], ready=self.ready)
            await asyncio.sleep(PERIOD)

    def perform_once(self, request):
        """No clerk waits for the answer to an older request, so that one may get any."""
        latest = self.state["latest"].get(request["clerk"])
        if latest is None or request["id"] > latest["id"]:
            latest = {"id": request["id"], "value": perform(self.state["registers"], request)}
            self.state["latest"][request["clerk"]] = latest
        return latest

    async def tell_backup(self, view, kind, content):
        """Repeats a message until the backup has taken it. Returns False if the view ends first."""
        while self.view == view:
            if view["backup"] is None or await self.ask(view["backup"], kind, [view["number"], content]):
                return True
            await asyncio.sleep(PERIOD / 4)
        return False

    async def act_as_primary(self):
        while True:
            view = self.view
            if view["role"] == "primary" and self.ready < view["number"]:
                if await self.tell_backup(view, "state", self.state):
                    self.ready = view["number"]
            elif message := await self.host.receive("request", timeout=PERIOD):
                is_copied = view["role"] == "primary" and await self.tell_backup(view, "forward", message.body)
                message.reply(self.perform_once(message.body) if is_copied else None)

    async def act_as_backup(self):
        while True:
            message = await self.host.receive("state", "forward")
            number, content = message.body
            is_current = number == self.view["number"] and self.view["role"] == "backup"
            if is_current and message.kind == "forward":
                self.perform_once(content)
            elif is_current and self.ready < number:
                self.state, self.ready = content, number
            message.reply(is_current)


# END SOLUTION
async def run(host):
    # BEGIN SOLUTION
    server = Server(host)
    await asyncio.gather(server.ping(), server.act_as_primary(), server.act_as_backup())
    # END SOLUTION
