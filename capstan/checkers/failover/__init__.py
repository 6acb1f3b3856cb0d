"""The checks of failover and of elections."""
