"""What a kubelet serves on the port that its Node announces. Logs and exec are on the bus instead (`../server.py`).

listener      has the socket, TLS and HTTP
access        authenticates and authorizes clients through the apiserver
pages         answers each path
usage         turns the runtime's samples into counters
metrics       names the series
"""
