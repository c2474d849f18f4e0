"""A stand-in for Vertica in Enterprise mode; the README beside this folder says what it imitates."""
