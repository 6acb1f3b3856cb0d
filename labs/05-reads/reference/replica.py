"""The last writer wins, by a Lamport clock for each key."""

CONCURRENT_WINNER = "highest"


class Replica:
    def __init__(self, name):
        self.name, self.rows = name, {}

    def write(self, key, value, wall):
        version = self.rows[key][0] if key in self.rows else 0
        self.rows[key] = [version + 1, self.name, value]

    def read(self, key):
        return self.rows[key][2] if key in self.rows else None

    def state(self):
        return self.rows

    def merge(self, state):
        for key, row in state.items():
            own = self.rows.get(key, row)
            choose = min if own[0] == row[0] and CONCURRENT_WINNER == "lowest" else max
            self.rows[key] = choose(own, row)
