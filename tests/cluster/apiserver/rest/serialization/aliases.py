"""YAML whose aliases unfold to billions of items, apart from test_hostile_bodies.py, which is slow to import."""


def bomb(levels: int, width: int = 9) -> bytes:
    lines = ["a0: &a0 [" + ",".join("x" * width) + "]"]
    lines += [f"a{i}: &a{i} [{','.join([f'*a{i - 1}'] * width)}]" for i in range(1, levels)]
    return "\n".join(lines).encode()
