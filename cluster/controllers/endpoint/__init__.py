"""The controllers that keep the Endpoints and EndpointSlices of Services."""
