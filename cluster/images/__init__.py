"""Images: their names, the catalogue of built-in ones, and a registry of folders for those that users build."""
