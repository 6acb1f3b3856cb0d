"""The ways in. Each of them reaches a running cluster through `cluster._library`.

cli         the command line, which alone prints and chooses exit statuses
python      the classes that `capstan` exports
ui          the live page
browser     the live page without a server, with the cluster in the tab
gym         incidents to practise on
testing     resets the cluster of the pytest fixture, and checks operators on stale caches
"""
