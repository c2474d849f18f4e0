"""Measures a Redis or Valkey member's health for collect.py."""

import re
import subprocess


def measure(settings: dict) -> dict:
    commands = f"AUTH {settings['user']} {settings['password']}\nINFO\nCLUSTER INFO\nCLUSTER NODES\n"
    client = [settings["client"], "--tls", "--cacert", settings["certificates"][1]]
    output = subprocess.run(client, input=commands, capture_output=True, text=True, timeout=20, check=True).stdout
    info = dict(re.findall(r"^(\w+):(\S*)$", output, re.MULTILINE))
    flags = re.findall(r"^[0-9a-f]{40} \S+ (\S+)", output, re.MULTILINE)
    saves = [value for name, value in info.items() if re.fullmatch("(rdb|aof)_last_.*_status", name)]
    return {
        "synced": info["loading"] == "0" and info.get("master_link_status", "up") == "up",
        "quorum": info.get("cluster_state") == "ok" and info.get("cluster_slots_ok") == "16384",
        "members_connected": sum("fail" not in each.replace("nofailover", "") for each in flags),
        "connections": info["connected_clients"],
        "connections_limit": info["maxclients"],
        "persistence_ok": all(value == "ok" for value in saves),
    }
