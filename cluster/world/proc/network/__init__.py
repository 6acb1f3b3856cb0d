"""Leads the sockets of unchanged programs to the data path (nodes/datapath), without privileges."""
