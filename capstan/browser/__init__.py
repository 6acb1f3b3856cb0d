"""The live page without a server: a simulated cluster, the page's operations and the commands in one browser tab.

site            writes the static folder, for `ui --static`
page            answers the page's requests, and starts the cluster anew for `up`, a lesson, a link or going back
player          one run of the cluster from its seed, with the inputs that it has had
moments         what a link holds, and its limits
prompt          runs a typed command on the event loop that the cluster shares
blocked_hosts   names the host and the line of the user's code that does not return
lessons         the three shipped scenarios that stop and ask
lesson_secrets  keeps secret values out of the lessons that a site has
worker_loop     an event loop that hands control back to the browser whenever it is idle
pyodide         the files that run in Pyodide before, or in place of, Capstan's libraries
assets          the worker, the service worker, and what the page has only without a server
"""
