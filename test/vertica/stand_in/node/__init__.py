"""The server process of one node."""
