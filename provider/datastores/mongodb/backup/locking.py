"""Takes and releases the server's fsync lock, under which its files can be copied."""

import time

from pymongo import MongoClient
from pymongo.errors import OperationFailure

import files
from errors import Failure
from files import Json
from servers import own_server

# Exists while this agent may hold the lock.
LOCKED = files.RUNTIME / "mongodb-locked"
# The time limit of each attempt on a primary. It includes the server's checkpoint, so the last one is longer.
ATTEMPT_SECONDS = [1] * 30 + [10]


def lock(client: MongoClient) -> None:
    """
    On a primary, the request waits for open transactions, and in 7.0 all new writes wait for the request. A transaction
    that spans shards needs a new write to end, so a request without a time limit can block the shard for ever.
    """
    LOCKED.touch()
    # This leaves little to write under the lock.
    client.admin.command("fsync")
    if client.admin.command("hello")["secondary"]:
        client.admin.command("fsync", lock=True)
        return
    for seconds in ATTEMPT_SECONDS:
        try:
            # The server applies the time limit only with `forBackup`, which also refuses the lock during sharded DDL.
            client.admin.command("fsync", lock=True, forBackup=True, fsyncLockAcquisitionTimeoutMillis=1000 * seconds)
            return
        except OperationFailure as error:
            cause = (error.details or {}).get("errmsg")
        time.sleep(2)
    raise Failure(f"transactions or DDL keep the primary from being locked ({cause}). Let a secondary take the backup")


def unlock(options: Json) -> None:
    if not LOCKED.exists():
        return
    with own_server(options) as client:
        if client.admin.command("currentOp", 1, active=False).get("fsyncLock"):
            client.admin.command("fsyncUnlock")
    LOCKED.unlink()
