"""CustomResourceDefinitions: their kinds are served, validated and converted at run time."""
