"""Writes MariaDB's option file after Percona's."""

import os
import re
import socket
import subprocess
from pathlib import Path

from .accounts import INNER
from .inner import OWN
from .options import Judge, Wrong, is_on, sections, strict_mode
from .places import SERVER
from .translate import collated
from .variables import NAMES

# What the door does, or what the file below says in its own way.
DOORS = """socket port bind_address log_error log_error_verbosity admin_address admin_port wsrep_provider_options user
initialize initialize_insecure validate_config upgrade version verbose help pxc_strict_mode pxc_maint_mode daemonize
pxc_maint_transition_period pxc_encrypt_cluster_traffic wsrep_sst_allowed_methods mysql_native_password ssl_ca ssl_cert
ssl_key wsrep_node_incoming_address default_authentication_plugin authentication_policy plugin_dir basedir mysqlx
max_connect_errors wsrep_new_cluster wsrep_recover wsrep_start_position init_file performance_schema
auto_generate_certs""".split()
# Parameters that only Percona's Galera has: Debian's would not start with them.
PROVIDERS = ("gcache.encryption", "gcache.freeze_purge_at_seqno", "pc.wait_restored_prim_timeout")
MODE = (
    "ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,"
    "NO_ENGINE_SUBSTITUTION"
)
DEFAULTS = {
    "character_set_server": "utf8mb4",
    "collation_server": "utf8mb4_0900_ai_ci",
    "sql_mode": MODE,
    "log_bin": "binlog",
    "log_slave_updates": "1",
    "sync_binlog": "1",
    "binlog_format": "ROW",
    "innodb_autoinc_lock_mode": "2",
    "event_scheduler": "ON",
    "datadir": "/var/lib/mysql",
}


class Plan:
    """One start of the server."""

    def __init__(self, values: dict[str, str], release: dict[str, str], carried: set[str]):
        self.values, self.release, self.carried = values, release, carried
        self.judge = Judge(release["series"])
        self.data = Path(values.get("datadir", DEFAULTS["datadir"]))
        self.clustered = values.get("wsrep_provider", "none") != "none"
        self.own: dict[str, str] = {}

    def path(self, name: str, default: str) -> str:
        """A relative path lies in the data folder."""
        value = self.values.get(name) or default
        return value if value.startswith("/") else str(self.data / value)

    @property
    def port(self) -> int:
        return int(self.values.get("port", "3306"))

    def secrets(self) -> dict[str, str]:
        files = {"ca": "ca.pem", "cert": "server-cert.pem", "key": "server-key.pem"}
        return {name: self.path(f"ssl_{name}", file) for name, file in files.items()}

    def lines(self, folder: Path) -> list[str]:
        """The whole file. MariaDB listens in `folder` alone."""
        carried = {name: value for name, value in DEFAULTS.items() if name not in self.values}
        for name, value in self.values.items():
            if name in DOORS:
                continue
            other = name.replace("replica", "slave").replace("source", "master")
            target = next((each for each in (name, NAMES.get(name), other) if each in self.carried), None)
            if name in ("plugin_load", "plugin_load_add", "early_plugin_load"):
                need_plugins(value)
            elif target:
                carried[target] = value
            else:
                self.own[name] = value
        files = self.secrets()
        text = [
            "[mysqld]",
            f"basedir = {SERVER}",
            f"plugin_dir = {SERVER}/lib/mysql/plugin",
            f"lc_messages_dir = {SERVER}/share/mysql",
            f"socket = {folder}/server.sock",
            "skip_networking",
            "proxy_protocol_networks = localhost",
            # To MariaDB a login that the door refuses looks like a client that gave up.
            "max_connect_errors = 4294967295",
            *(f"ssl_{name} = {file}" for name, file in files.items()),
            *(f"{name} = {quoted(collated(value))}" for name, value in carried.items()),
        ]
        return [*text, *self.cluster(files), *self.transfer(files), "[client]", f"socket = {folder}/server.sock"]

    def cluster(self, files: dict[str, str]) -> list[str]:
        if not self.clustered:
            return []
        given = self.values.get("wsrep_provider_options", "")
        kept = [each for each in given.split(";") if each.strip() and each.split("=")[0].strip() not in PROVIDERS]
        if self.encrypted():
            self.need(files)
            kept += [f"socket.ssl_{name}={file}" for name, file in files.items()]
        incoming = self.values.get("wsrep_node_incoming_address", "AUTO")
        if incoming == "AUTO":
            incoming = f"{(self.values.get('wsrep_node_address') or own_address()).split(':')[0]}:{self.port}"
        return [
            "wsrep_on = ON",
            f"wsrep_provider_options = {quoted(';'.join(kept))}",
            f"wsrep_sst_auth = {OWN}:{INNER.decode()}",
            f"wsrep_node_incoming_address = {incoming}",
            *([] if "wsrep_sst_method" in self.values else ["wsrep_sst_method = xtrabackup-v2"]),
        ]

    def encrypted(self) -> bool:
        return is_on(self.values.get("pxc_encrypt_cluster_traffic", "ON"))

    def need(self, files: dict[str, str]) -> None:
        for file in files.values():
            if not os.access(file, os.R_OK):
                text = f"pxc_encrypt_cluster_traffic is ON, and {file} cannot be read."
                raise Wrong(f"[ERROR] [MY-000000] [WSREP] {text}")

    def transfer(self, files: dict[str, str]) -> list[str]:
        """What Percona's files say of state transfers, after what PXC does without a word."""
        lines = ["[sst]"]
        if self.clustered and self.encrypted():
            lines += ["encrypt = 4", *(f"ssl-{name} = {file}" for name, file in files.items())]
        for file in (Path(each) for each in ("/etc/mysql/my.cnf",) if os.path.exists(each)):
            lines += [line for group, line in sections(file) if group == "sst" and not line.startswith("encrypt=1")]
        return lines

    def seen(self) -> dict[str, str]:
        """What clients shall see in place of MariaDB's values."""
        files = self.secrets()
        return {
            **self.own,
            "version": self.release["version"],
            "version_comment": self.release["comment"],
            "socket": self.path("socket", "/var/run/mysqld/mysqld.sock"),
            "port": str(self.port),
            "bind_address": self.values.get("bind_address", "*"),
            "skip_networking": "OFF",
            "skip_name_resolve": "ON" if is_on(self.values.get("skip_name_resolve", "0")) else "OFF",
            "max_connect_errors": self.values.get("max_connect_errors", "100"),
            "log_error": self.values.get("log_error", "stderr"),
            "log_error_verbosity": self.values.get("log_error_verbosity", "2"),
            "pxc_strict_mode": strict_mode(self.values),
            "pxc_maint_mode": self.values.get("pxc_maint_mode", "DISABLED"),
            "pxc_encrypt_cluster_traffic": "ON" if self.encrypted() else "OFF",
            "basedir": "/usr/",
            "plugin_dir": "/usr/lib/mysql/plugin/",
            **{f"ssl_{name}": file for name, file in files.items()},
        }


def need_plugins(value: str) -> None:
    for each in re.split(r"[;:]", value):
        if not re.search(r"(auth_socket|mysql_clone)\.so$", each):
            raise Wrong(f"[ERROR] [MY-000000] [Server] The stand-in for PXC does not imitate the plugin {each}")


def quoted(value: str) -> str:
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"') + '"'


def own_address() -> str:
    """As PXC does: the first address that is not this machine's alone."""
    words = subprocess.run(["hostname", "-I"], capture_output=True, text=True, check=False).stdout.split()
    return next((word for word in words if ":" not in word), "127.0.0.1")


def listening(value: str) -> list[str]:
    if value != "*":
        return [each.strip() for each in value.split(",")]
    return ["::" if socket.has_ipv6 and os.path.exists("/proc/net/if_inet6") else "0.0.0.0"]
