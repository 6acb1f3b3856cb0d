"""What containers are made from. The runtimes that start them are in `nodes._runtime`.

images      loads, pulls, builds and stores images
simulated   reads from a manifest what a container does in the simulator
"""
