"""Measures a Cassandra member's health for collect.py."""

import re
import socket
import subprocess


def accepts_clients(settings: dict) -> bool:
    with socket.socket() as connection:
        connection.settimeout(5)
        return connection.connect_ex((settings["address"], settings["port"])) == 0


def measure(settings: dict) -> dict:
    output = subprocess.run(["nodetool", "status"], capture_output=True, text=True, timeout=60, check=True).stdout
    ring = {address: state for state, address in re.findall(r"^([UD][NLJM])\s+(\S+)", output, re.MULTILINE)}
    return {
        "synced": ring.get(settings["address"]) == "UN" and accepts_clients(settings),
        "members_connected": sum(state.startswith("U") for state in ring.values()),
    }
