"""The data and the layout of the diagrams on a report's page."""
