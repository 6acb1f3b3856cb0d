"""The Deployment controller and its rollouts."""
