"""The SQL that the server understands."""
