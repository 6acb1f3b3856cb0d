"""Exactly once. README.md has the rules."""

from math import inf


class Client:
    def ask(self, operation, now):
        """Begin an operation. Return the message for the server."""
        return {"operation": operation}

    def step(self, message, now):
        """A message of the server has arrived. Return the result if it ends the operation, else None."""

    def deadline(self):
        """The time at which `tick` is to be called."""
        return inf

    def tick(self, now):
        """The deadline has come. Return a message for the server, or None."""


class Server:
    def __init__(self, execute):
        self.execute = execute  # carries out an operation, and returns its result, a text

    def step(self, client, message, now):
        """A message of the client with that name has arrived. Return the reply, or None."""
        return {"result": self.execute(message["operation"])}
