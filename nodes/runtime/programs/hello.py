"""The program of the image hello-world: prints a message and ends."""

import os


def main(argv: list[str]) -> int:
    print("Hello from Capstan!")
    print(
        f"This message shows that your cluster starts containers (this one in pod {os.environ.get('HOSTNAME', '?')})."
    )
    return 0
