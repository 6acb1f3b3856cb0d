"""The way into the data path on the pod network `private`. What happens to a connection is decided as on `loopback`.

Every packet that leaves a pod or a node arrives in the fabric, a namespace whose kernel never answers by itself
(cluster/_world/proc/netns). Raw sockets there show the data path each SYN, each datagram and each ping.

    packets       reads and writes those packets
    fabric        has the sockets in that namespace
    arrivals      says what each packet is, and where it comes from
    handshakes    refuses a SYN, ignores it, or hands it to a listener, so that `connect` behaves as on a network
    wire          reaches servers: in the fabric in the client's name, or on the machine's own network
    accounts      finds the account behind a connection on the machine's loopback
"""
