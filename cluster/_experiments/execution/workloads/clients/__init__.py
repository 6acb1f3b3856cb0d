"""The ready clients. Each is a program that speaks the protocol of docs/your-client.md to one kind of database."""
