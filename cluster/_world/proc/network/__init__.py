"""Leads the sockets of unchanged programs to the data path (nodes/_network/datapath), without privileges."""
