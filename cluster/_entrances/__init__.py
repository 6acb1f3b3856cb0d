"""The ways in. Each of them reaches a running cluster through `admin`.

admin       the library: a running cluster as one object, with its boot, backups and doctor; `capstan` exports it
cli         the command line, which alone prints and chooses exit statuses
ui          the live page
gym         incidents to practise on
testing     resets the cluster of the pytest fixture, and checks operators on stale caches
"""
