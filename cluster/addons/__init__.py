"""Add-ons that run as pods: their objects, and how `up` and scenarios install them."""
