"""The bus on ZeroMQ: sockets, keys, authentication, and what a process knows of the network."""
