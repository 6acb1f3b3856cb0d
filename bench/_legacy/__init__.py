"""The client for etcd that `bench store` had at 7bdfb46. It is imported only when a program asks for it."""
