"""Reads and writes one cluster's folder in an object store, with rclone and restic. docs/backups.md has its layout."""

import json
import os
import subprocess
import tempfile
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

import files
from commands import Command, Process, feed, run, running
from errors import StoreFailure
from files import Json

# rclone's exit codes for a folder and a file that do not exist.
NOT_FOUND = (3, 4)

RCLONE_OPTIONS = {
    "RCLONE_CONTIMEOUT": "10s",
    "RCLONE_TIMEOUT": "120s",
    "RCLONE_RETRIES": "2",
    "RCLONE_LOW_LEVEL_RETRIES": "3",
    # Otherwise rclone sends a request for each listed object.
    "RCLONE_USE_SERVER_MODTIME": "true",
    "RCLONE_MODIFY_WINDOW": "2s",
}


def remote_options(location: Json) -> dict[str, Any]:
    if "s3" in location:
        s3 = location["s3"]
        return {
            "type": "s3",
            "provider": "Other",
            "endpoint": s3["endpoint"],
            "region": s3.get("region", "us-east-1"),
            "access_key_id": s3["accessKey"],
            "secret_access_key": s3["secretKey"],
            "no_check_bucket": "true",
        }
    swift = location["swift"]
    return {
        "type": "swift",
        "auth": swift["authUrl"],
        "auth_version": 3,
        "region": swift.get("region", ""),
        "application_credential_id": swift["applicationCredentialId"],
        "application_credential_secret": swift["applicationCredentialSecret"],
    }


def bucket_of(location: Json) -> str:
    return location["s3"]["bucket"] if "s3" in location else location["swift"]["container"]


class Store:
    """
    A folder of a store. `key` has the password of its restic repository, and that of its records and logs.

    Paths that begin with `plain:` name objects as they are stored, and those with `records:` name encrypted objects.
    """

    def __init__(self, location: Json, folder: str, key: Json | None = None) -> None:
        self.location, self.folder, self.key = location, folder, key or {}
        self.path = "/".join(filter(None, [bucket_of(location), location.get("prefix"), folder]))
        self.private = tempfile.TemporaryDirectory(dir=files.make_folder(files.RUNTIME))
        self.cache: Path | None = None
        self.is_read_only = False
        sections = {"store": remote_options(location), "plain": {"type": "alias", "remote": f"store:{self.path}"}}
        if "records" in self.key:
            encryption = {"password": self.key["records"], "filename_encryption": "off"}
            sections["records"] = {"type": "crypt", "remote": f"store:{self.path}/records", **encryption}
        text = "".join(
            f"[{name}]\n" + "".join(f"{option} = {value}\n" for option, value in options.items())
            for name, options in sections.items()
        )
        self.environment = {
            "PATH": os.environ["PATH"],
            "HOME": self.private.name,
            "RCLONE_CONFIG": self.private_file("rclone.conf", text),
            "RESTIC_REPOSITORY": f"rclone:store:{self.path}/restic",
            "RESTIC_PASSWORD_FILE": self.private_file("password", self.key.get("password", "")),
            "RESTIC_KEY_HINT": self.key.get("id", ""),
            **RCLONE_OPTIONS,
        }
        if "caCertificate" in location:
            self.environment["RCLONE_CA_CERT"] = self.private_file("ca.pem", location["caCertificate"])

    def private_file(self, name: str, text: str) -> str:
        path = Path(self.private.name, name)
        path.write_text(text, encoding="utf8")
        return str(path)

    def with_key(self, key: Json) -> "Store":
        return Store(self.location, self.folder, key)

    def rclone(self, *words: Any, text: str = "", seconds: float | None = None) -> str:
        return run(["rclone", *words], text, seconds, env=self.environment, failure=StoreFailure)

    def rclone_unless_missing(self, *words: Any) -> str | None:
        """Runs rclone, and returns None if the store answers that the path does not exist."""
        options = {"env": self.environment, "failure": StoreFailure, "stdout": subprocess.PIPE}
        with running(["rclone", *words], **options) as process:
            output = process.communicate()[0].decode()
            if process.returncode in NOT_FOUND:
                return None
            process.check()
            return output

    def names(self, folder: str, *options: str) -> list[str]:
        """Returns the paths of all objects below a folder."""
        listing = self.rclone_unless_missing("lsf", "--recursive", "--files-only", "--fast-list", *options, folder)
        return (listing or "").splitlines()

    def get(self, path: str) -> Json | None:
        return json.loads(self.rclone_unless_missing("cat", path) or "null")

    def put(self, path: str, value: Json) -> None:
        with tempfile.NamedTemporaryFile("w", dir=self.private.name) as file:
            json.dump(value, file)
            file.flush()
            self.rclone("copyto", "--no-check-dest", file.name, path)

    def delete(self, folder: str, names: list[str]) -> None:
        if names:
            self.rclone_unless_missing("delete", "--files-from-raw", self.list_file(names), "--no-traverse", folder)

    def download(self, folder: str, names: list[str], target: Path) -> None:
        """Copies objects into a local folder. Those that are already there are skipped."""
        if names:
            options = ["--no-traverse", "--size-only", "--transfers=8"]
            self.rclone("copy", "--files-from-raw", self.list_file(names), *options, folder, target)
        for name in names:
            if not (target / name).exists():
                raise StoreFailure(f"the store no longer has {name}")

    def list_file(self, names: list[str]) -> str:
        with tempfile.NamedTemporaryFile("w", dir=self.private.name, delete=False) as file:
            file.write("\n".join(names))
        return file.name

    def restic_command(self, *words: Any) -> Command:
        cache = [f"--cache-dir={self.cache}"] if self.cache else ["--no-cache"]
        return ["restic", *cache, *(["--no-lock"] if self.is_read_only else []), *words]

    def restic(self, *words: Any, **options: Any) -> str:
        return run(self.restic_command(*words), env=self.environment, failure=StoreFailure, **options)

    def start_restic(self, *words: Any, **options: Any) -> AbstractContextManager[Process]:
        return running(self.restic_command(*words), env=self.environment, failure=StoreFailure, **options)

    def dump(self, snapshot: str, file: str, command: Command) -> None:
        """Pipes one file of a snapshot into a program."""
        with self.start_restic("dump", snapshot, file, stdout=subprocess.PIPE) as restic:
            feed(restic, command)

    def extract(self, snapshot: str, target: Path) -> None:
        """Writes all files of a snapshot into a folder."""
        with self.start_restic("restore", snapshot, f"--target={target}") as restic:
            restic.check()
            # Before version 0.15, restic skips a file that it cannot read or write, and still reports success.
            if "ignoring error" in restic.messages():
                raise StoreFailure(f"restic could not restore all files of the snapshot {snapshot}")
