"""Exactly once: numbered requests, and the last reply of each client."""

from math import inf

RETRY_SECONDS = 0.1


class Client:
    def __init__(self):
        self.number, self.due = 0, inf

    def ask(self, operation, now):
        self.number += 1
        self.operation = operation
        return self.tick(now)

    def step(self, message, now):
        if self.due < inf and message["number"] == self.number:
            self.due = inf
            return message["result"]
        return None

    def deadline(self):
        return self.due

    def tick(self, now):
        self.due = now + RETRY_SECONDS
        return {"number": self.number, "operation": self.operation}


class Server:
    def __init__(self, execute):
        self.execute, self.replies = execute, {}

    def step(self, client, message, now):
        number = message["number"]
        if client not in self.replies or number > self.replies[client]["number"]:
            self.replies[client] = {"number": number, "result": self.execute(message["operation"])}
        return self.replies[client]
