"""Measures a MongoDB member's health for collect.py."""

from pathlib import Path

from pymongo import MongoClient


def replication(status: dict) -> dict:
    members = status["members"]
    [own] = [member for member in members if member.get("self")]
    primary = next((member for member in members if member["stateStr"] == "PRIMARY"), None)
    values = {
        "synced": own["stateStr"] in ("PRIMARY", "SECONDARY"),
        "quorum": primary is not None,
        "members_connected": sum(member["health"] for member in members),
        "members_expected": len(members),
    }
    if primary and values["synced"]:
        values["replication_lag_seconds"] = max(0, (primary["optimeDate"] - own["optimeDate"]).total_seconds())
    return values


def measure(settings: dict) -> dict:
    with MongoClient(
        "localhost",
        settings["port"],
        username=settings["user"],
        password=Path(settings["keyFile"]).read_text().strip(),
        authSource=settings["source"],
        authMechanism="SCRAM-SHA-256",
        tls=True,
        tlsCAFile=settings["certificates"][1],
        directConnection=True,
        serverSelectionTimeoutMS=10000,
        socketTimeoutMS=10000,
    ) as client:
        connections = client.admin.command("serverStatus")["connections"]
        # A router belongs to no replica set.
        alone = {"synced": True, "members_connected": 1, "members_expected": 1}
        return {
            "connections": connections["current"],
            "connections_limit": connections["current"] + connections["available"],
            **(alone if settings["isRouter"] else replication(client.admin.command("replSetGetStatus"))),
        }
