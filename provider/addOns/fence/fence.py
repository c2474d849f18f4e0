"""
Keeps the members of a lost region from serving clients when they return.

Every member of a cluster with regions runs this program. It drops all database traffic to and from the excluded
members, and keeps telling them that they are excluded. A member that is told so marks its volume and stops its database.
"""

import hashlib
import hmac
import json
import os
import secrets
import socket
import socketserver
import subprocess
import threading
import time
from pathlib import Path

FOLDER = Path(__file__).parent
SETTINGS = json.loads((FOLDER / "settings.json").read_text())
EXCLUDED: dict[str, str] = json.loads((FOLDER / "excluded.json").read_text())
PORT = SETTINGS["port"]
NONCE_BYTES, PROOF_BYTES = 16, 32
# After a boot, the database waits this long for the news that it is excluded.
BOOT_SECONDS = 5


def proof_of(key: str, nonce: bytes, member: str) -> bytes:
    return hmac.digest(key.encode(), nonce + member.encode(), hashlib.sha256)


def block_excluded() -> None:
    """Replaces the firewall rules in one transaction. Only the connections of `keep_telling` pass."""
    rules = "table ip datastores_fence; delete table ip datastores_fence;"
    if addresses := ", ".join(EXCLUDED.values()):
        chains = [
            f"chain {hook} {{ type filter hook {hook} priority -20; tcp {port} {PORT} accept; ip {peer} {{ {addresses} }} drop; }};"
            for hook, port, peer in (("input", "sport", "saddr"), ("output", "dport", "daddr"))
        ]
        rules += f"table ip datastores_fence {{ {' '.join(chains)} }}"
    subprocess.run(["nft", rules], check=True, timeout=30)


def read_marker() -> dict | None:
    try:
        return json.loads(Path(SETTINGS["marker"]).read_text())
    except (OSError, ValueError):
        return None


def keep_telling(member: str, address: str) -> None:
    while True:
        # A member that was excluded itself may have an outdated list.
        if not (read_marker() or {}).get("left"):
            try:
                with socket.create_connection((address, PORT), timeout=1) as connection:
                    nonce = connection.makefile("rb").read(NONCE_BYTES)
                    connection.sendall(proof_of(SETTINGS["keys"][0], nonce, member))
            except OSError:
                pass
        time.sleep(0.5)


def mark_as_left() -> None:
    """The start guard refuses a member that has left."""
    marker = read_marker()
    if marker is None or marker["left"]:
        return
    print("the cluster carries on without this member's region; stopping the database", flush=True)
    path = Path(SETTINGS["marker"])
    new = path.with_suffix(".fence")
    with new.open("w") as file:
        file.write(json.dumps({**marker, "left": True}, separators=(",", ":")) + "\n")
        file.flush()
        os.fsync(file.fileno())
    new.replace(path)
    subprocess.run(["sync", str(path.parent)], check=True, timeout=60)


class Listener(socketserver.StreamRequestHandler):
    timeout = 2
    lock = threading.Lock()

    def handle(self) -> None:
        nonce = secrets.token_bytes(NONCE_BYTES)
        try:
            self.wfile.write(nonce)
            proof = self.rfile.read(PROOF_BYTES)
        except OSError:
            return
        if not any(hmac.compare_digest(proof, proof_of(key, nonce, SETTINGS["member"])) for key in SETTINGS["keys"]):
            return
        with self.lock:
            try:
                mark_as_left()
            finally:
                subprocess.run(["systemctl", "stop", "--no-block", SETTINGS["unit"]], check=False, timeout=30)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True


def report_ready() -> None:
    if not (flag := Path(SETTINGS["startedFlag"])).exists():
        time.sleep(BOOT_SECONDS)
        flag.touch()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.sendto(b"READY=1", os.environ["NOTIFY_SOCKET"].replace("@", "\0", 1))


if __name__ == "__main__":
    block_excluded()
    server = Server(("0.0.0.0", PORT), Listener)
    for excluded in EXCLUDED.items():
        threading.Thread(target=keep_telling, args=excluded, daemon=True).start()
    threading.Thread(target=report_ready, daemon=True).start()
    server.serve_forever()
