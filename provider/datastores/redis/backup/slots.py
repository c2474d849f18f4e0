"""Reads which server owns which hash slots."""

import binascii
from typing import NamedTuple

from resp import Connection

SLOT_COUNT = 16384


class Node(NamedTuple):
    id: str
    address: str
    flags: list[str]
    primary: str
    ranges: list[list[int]]
    # Only a primary's own view shows the slots that it is sending or receiving.
    is_moving: bool


def nodes_of(connection: Connection) -> list[Node]:
    nodes = []
    for line in connection.ask("CLUSTER", "NODES").decode().splitlines():
        node_id, endpoint, flags, primary, *rest = line.split()
        settled = [each.split("-") for each in rest[4:] if not each.startswith("[")]
        ranges = [[int(each[0]), int(each[-1])] for each in settled]
        address = endpoint.split("@")[0].rsplit(":", 1)[0]
        nodes.append(Node(node_id, address, flags.split(","), primary, ranges, len(settled) < len(rest[4:])))
    return nodes


def own_node(nodes: list[Node]) -> Node:
    return next(node for node in nodes if "myself" in node.flags)


def slots_in(ranges: list[list[int]]) -> list[int]:
    return [slot for first, last in ranges for slot in range(first, last + 1)]


def slot_of(key: bytes) -> int:
    start = key.find(b"{")
    end = key.find(b"}", start + 1) if start >= 0 else -1
    return binascii.crc_hqx(key[start + 1 : end] if end > start + 1 else key, 0) % SLOT_COUNT
