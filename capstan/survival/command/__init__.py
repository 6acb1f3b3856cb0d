"""Takes the user's arguments (`request`) through all stages (`study`), for the command and the Python API."""
