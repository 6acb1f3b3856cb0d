"""What `launch.py` does before a command runs. These modules need only Python's own library.

interpreter     chooses the Python that runs a clone: the present one, or that of `.venv`
installer       makes `.venv`, and installs the libraries there
process         prepares this process for its command, and runs the command
"""
