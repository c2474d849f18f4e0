"""Measures a Galera member's health for collect.py."""

import subprocess

QUERY = "SHOW GLOBAL STATUS WHERE Variable_name LIKE 'wsrep_%' OR Variable_name = 'Threads_connected'; SHOW GLOBAL VARIABLES LIKE 'max_connections'"


def measure(settings: dict) -> dict:
    command = ["sh", "-c", f"exec {settings['client']} --connect-timeout=5"]
    output = subprocess.run(command, input=QUERY, stdout=subprocess.PIPE, text=True, timeout=20, check=True).stdout
    status = dict(line.split("\t", 1) for line in output.splitlines())
    return {
        "synced": status["wsrep_local_state_comment"] == "Synced",
        "quorum": status["wsrep_cluster_status"] == "Primary",
        "members_connected": status["wsrep_cluster_size"],
        "connections": status["Threads_connected"],
        "connections_limit": status["max_connections"],
    }
