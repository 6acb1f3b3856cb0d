"""The ready clients. Each speaks the protocol of docs/reference/your-client.md to one kind of database."""
