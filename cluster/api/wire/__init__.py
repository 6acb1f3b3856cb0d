"""How Go puts the API's types on the wire: the numbers of their fields in protobuf, and which JSON always has."""
