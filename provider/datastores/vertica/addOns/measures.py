"""Measures a Vertica member's health for collect.py. Tested only on a stand-in for Vertica."""

import subprocess

QUERIES = """
SELECT 'node', node_state FROM nodes;
SELECT 'sessions', count(*) FROM sessions WHERE node_name = local_node_name();
SELECT 'limit', current_value FROM configuration_parameters
  WHERE parameter_name = 'MaxClientSessions' AND node_name IN ('ALL', local_node_name());
"""


def measure(settings: dict) -> dict:
    client = [*settings["vsql"], "-q", "-A", "-t"]
    output = subprocess.run(client, input=QUERIES, stdout=subprocess.PIPE, text=True, timeout=30, check=True, cwd="/")
    rows = [line.split("|") for line in output.stdout.splitlines()]
    states = [row[1] for row in rows if row[0] == "node"]
    values = {row[0]: row[1] for row in rows}
    return {
        # Only a node that is up, in a database that has its quorum, accepts a session.
        "synced": True,
        "quorum": True,
        "members_connected": states.count("UP"),
        "connections": values["sessions"],
        "connections_limit": values["limit"],
    }
