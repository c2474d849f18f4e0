"""
Backs up MongoDB as a copy of one member's files for each replica set. The oplog brings the copies of a sharded cluster
to one common moment, so writes never stop.
"""

import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from pymongo import MongoClient

import evidence
import files
import identity
import inventory
import locking
import oplog
from commands import extract, run, wait_until
from datastore import Content, Datastore
from errors import Failure, Refusal, summarize
from files import Json
from logs import Log
from restored_copy import RestoredCopy
from servers import TEMPORARY_HOST, own_server
from source import Source
from uploader import Uploader

MAX_LAG_SECONDS = 60


def in_order(sets: Json) -> list[str]:
    """Sorts the names of replica sets: the config servers first, then the shards by number."""
    return sorted(sets, key=lambda name: int(extract(r"(\d*)$", name) or 0))


def installed_version() -> str | None:
    with suppress(Failure):
        return extract(r"version v(\d+\.\d+)", run(["mongod", "--version"]))
    return None


def rename(client: MongoClient, backup: Json, name: str, seeds: dict[str, str]) -> None:
    """Makes a copy the first member of the replica set `name`. `seeds` has the seed list of each set of its cluster."""
    identity.make_only_member(client, name, seeds[name].split("/")[1])
    client.admin.system.users.delete_many({"_id": {"$in": identity.OWN_USERS}})
    if len(seeds) > 1:
        (_, *old), (config, *new) = in_order(backup["parts"]), in_order(seeds)
        identity.rename_shards(client, dict(zip(old, new, strict=True)), seeds, config)


class Database(Datastore):
    # MongoDB is restored to a time only.
    position_of = int
    stores_replayed_logs = True

    def __init__(self, settings: Json) -> None:
        super().__init__(settings)
        self.set = next(name for name, members in settings["parts"].items() if self.member in members)

    def stream_of(self, client: MongoClient) -> str:
        """The name has the feature compatibility version, because an older server cannot replay newer entries."""
        features = client.admin.command("getParameter", 1, featureCompatibilityVersion=1)["featureCompatibilityVersion"]
        return f"{self.set}-{features.get('targetVersion', features['version'])}"

    def check_current(self, client: MongoClient) -> None:
        hello = client.admin.command("hello")
        if not hello.get("primary") or not (hello["isWritablePrimary"] or hello["secondary"]):
            raise Failure("it is neither a primary nor a secondary that has one")

    def check_ready(self) -> None:
        if (version := installed_version()) not in identity.SUPPORTED_VERSIONS:
            raise Failure(f"backups of MongoDB {version} are not supported")
        with own_server(self.options) as client:
            self.check_current(client)
            if time.time() - oplog.newest_entry(client)["ts"].time > MAX_LAG_SECONDS:
                raise Failure("it lags behind its primary")
            if client.config.reshardingOperations.find_one():
                raise Failure("a collection is being resharded or moved")
            if unknown := {shard["_id"] for shard in client.config.shards.find()} - self.settings["parts"].keys():
                raise Failure(f"backups do not cover the shard {min(unknown)} yet. Run `pulumi up`")

    def take(self, uploader: Uploader) -> Json:
        folder = files.empty_folder(files.SCRATCH / "backup")
        with own_server(self.options) as client:
            self.catch_up(client)
            stream, start = self.stream_of(client), oplog.newest_entry(client, "majority")["ts"]
            newest, unapplied = self.copy_files(client, folder)
            oplog.wait_for_majority(client, newest)
            recorded = evidence.record(client, oplog.position_of(newest["ts"]), unapplied)
        return {
            **uploader.save_folder(folder),
            "time": newest["ts"].time + 1,
            "version": installed_version(),
            "storageFlags": self.options["storageFlags"],
            "stream": stream,
            "start": oplog.position_of(start),
            "evidence": recorded,
        }

    def catch_up(self, client: MongoClient) -> None:
        """Waits for an entry that is newer than every write so far. An idle primary adds one every ten seconds."""
        if client.admin.command("hello")["isWritablePrimary"]:
            return
        now = int(time.time())
        wait_until(
            "the secondary to catch up",
            2 * MAX_LAG_SECONDS,
            lambda: oplog.newest_entry(client, "majority")["ts"].time > now,
        )

    def copy_files(self, client: MongoClient, folder: Path) -> tuple[Json, int]:
        """
        Clones the files while the server is locked, which takes seconds on XFS. Returns their last oplog entry, and a
        position before the entries that have not taken effect in them.
        """
        try:
            locking.lock(client)
            applied = oplog.newest_entry(client)
            # From version 8.0 on, a secondary writes entries well before it applies them.
            written = client.admin.command("replSetGetStatus")["optimes"].get("writtenOpTime", applied)
            newest = max(applied, written, key=lambda each: each["ts"])
            unapplied = oplog.first_unapplied(client, oplog.position_of(applied["ts"]))
            names = [
                path
                for path in Path(self.options["data"]).iterdir()
                if path.name not in ("diagnostic.data", "mongod.lock", "_tmp")
            ]
            run(
                ["xargs", "--null", "cp", "--archive", "--reflink=always", f"--target-directory={folder}"],
                "\0".join(map(str, names)),
                120,
            )
            return newest, unapplied
        finally:
            self.release()

    def release(self) -> None:
        locking.unlock(self.options)

    def combine(self, parts: dict[str, Json], is_late: bool) -> Json | None:
        if not parts.keys() >= self.settings["parts"].keys():
            return None
        end = max(part["time"] for part in parts.values()) << 32
        streams = {part["stream"]: {"start": part["start"], "end": end} for part in parts.values()}
        return {"streams": streams if self.settings["logCopies"] else {}}

    def reason_for_backup(self, newest: Json) -> str | None:
        """An upgrade changes the version first, and the feature compatibility version at its end."""
        parts = newest["parts"].values()
        if installed_version() not in (None, max(part["version"] for part in parts)):
            return "upgrade"
        with suppress(Failure), own_server(self.options) as client:
            return None if self.stream_of(client) in (part["stream"] for part in parts) else "upgrade"
        return None

    def ship(self, state: Json, heartbeats: list[Json], upload: Callable[[Log, Path], None]) -> Json:
        def upload_and_remember(log: Log, path: Path) -> None:
            upload(log, path)
            state["position"] = log.end

        with own_server(self.options) as client:
            self.check_current(client)
            stream, shipped = (
                self.stream_of(client),
                max([state.get("position", 0), *(beat["position"] for beat in heartbeats)]),
            )
            if shipped > oplog.position_of(oplog.newest_entry(client, "majority")["ts"]):
                raise Failure("it lags behind the member that shipped the oplog before")
            position = oplog.ship(
                client, Log(stream, oplog.first_position(client, shipped), 0, 0, 0, self.member), upload_and_remember
            )
        return {"stream": stream, "position": position, "until": position >> 32}

    def check_fits(self, backup: Json) -> None:
        versions = sorted({part["version"] for part in backup["parts"].values()})
        version = installed_version() or self.options.get("version") or versions[-1]
        if version != versions[-1] or version not in identity.SUPPORTED_VERSIONS:
            raise Refusal(
                "cannot restore a backup into another major version",
                f"{backup['name']} is from MongoDB {' and '.join(versions)}, and this cluster has {version}",
                f'set `version` to "{versions[-1]}", and upgrade afterwards',
            )
        if len(backup["parts"]) != len(self.settings["parts"]):
            shards = len(backup["parts"]) - 1
            raise Refusal(
                "cannot restore a backup into another number of shards",
                f"{backup['name']} has {shards}, and this cluster has {len(self.settings['parts']) - 1}",
                f"set `shards` to {shards}, and change it afterwards",
            )
        part = backup["parts"][self.old_name(backup)]
        if part["storageFlags"] != self.options["storageFlags"]:
            raise Refusal(
                "cannot restore a backup into another layout of files",
                f"{backup['name']} has {' '.join(part['storageFlags']) or 'the default layout'}",
                "use the same storage settings in `configuration`",
            )

    def bytes_needed(self, backup: Json) -> float:
        return 1.2 * max(part["size"] for part in backup["parts"].values())

    def old_name(self, backup: Json) -> str:
        return in_order(backup["parts"])[in_order(self.settings["parts"]).index(self.set)]

    def own_copy(self, source: Source) -> RestoredCopy:
        return RestoredCopy(self.options, source, self.old_name(source.backup), is_small=False)

    def download(self, source: Source) -> None:
        self.own_copy(source).download()

    def replay(self, source: Source) -> str:
        """Applies the oplog, checks the copy and gives it its new names. After an interruption it downloads it again."""
        copy, interrupted = self.own_copy(source), source.folder / "replaying"
        if interrupted.exists():
            copy.download()
        interrupted.touch()
        run(["sync", "--file-system", interrupted])
        remarks: list[str | None] = [f"{copy.recover()} oplog entries replayed"]
        if copy.skipped:
            remarks.append(f"warning: these transactions were left out: {', '.join(copy.skipped)}")
        with copy.server() as client:
            remarks += copy.check(client, list(inventory.list_collections(client)))
            rename(client, source.backup, self.set, self.options["seeds"])
        return ". ".join(filter(None, remarks))

    def adopt(self, source: Source) -> None:
        data, target = source.folder / "data", Path(self.options["data"])
        if not data.exists() and target.exists():
            return
        if target.exists() and any(target.iterdir()):
            raise Refusal(
                "cannot restore over existing data", f"{self.member} has {target}", "restore into a new cluster"
            )
        data.chmod(0o750)
        data.rename(target)

    def verify(self, source: Source, part: str) -> Content:
        copy = RestoredCopy(self.options, source, part, is_small=True)
        copy.download()
        copy.recover()
        with copy.server() as client:
            collections = list(inventory.list_collections(client))
            with source.timed("restore"):
                copy.check(client, collections)
            validated = {each.uuid for each in copy.written(client, collections)}
            others = [each for each in collections if each.uuid not in validated]
            if damage := [text for each in others for text in inventory.validate(client, each)]:
                raise Failure(f"in the restored copy, {summarize(damage)}")
            content = inventory.content_of(client, collections, copy.last)
            with source.timed("restore"):
                seeds = {f"verified-{name}": f"verified-{name}/{TEMPORARY_HOST}" for name in source.backup["parts"]}
                rename(client, source.backup, f"verified-{part}", seeds)
        return content
