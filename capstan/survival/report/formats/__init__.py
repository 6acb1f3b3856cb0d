"""Each module renders a `Report` in one format. `service_map` lays out the picture of the `page`."""
