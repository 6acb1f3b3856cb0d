"""The public part of the controllers: `plan`, which students import. The rest is in `cluster._kubernetes`."""
