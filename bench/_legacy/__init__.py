"""The client for etcd that `bench store` had at 7bdfb46. Only `cluster._moved` imports it, when a program asks."""
