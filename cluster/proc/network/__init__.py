"""Leads the sockets of unchanged programs to the data path (nodes/network/datapath), without privileges."""
