"""The tools for a federation of clusters. Each part has the name and the layer of the package that it extends."""
