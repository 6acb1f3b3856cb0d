"""The page of the CAP experiment."""
