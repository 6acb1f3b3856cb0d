"""Where the names of 4ea8d34f are today. `names.py` explains the rows."""

MOVED: dict[str, tuple[str, str]] = {
    "cluster.apiserver.storage.health": (
        "",
        "StoreHealth=@old_store_health INTERVAL=@old_store_health TIMEOUT=@old_store_health",
    ),
}
