"""
Copies a MariaDB or MySQL server into this member's cluster, and replicates from it: `main.py COMMAND`.

A command reads JSON from standard input, and prints an object with `result`, `refusal` or `error`.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pymysql

import checks
from compare import compare
from servers import FOLDER, Failure, Position, Refusal, Server, open_member, open_source

UNIT = "datastores-move-in"
OPTIONS_FILE = Path("/etc/mysql/mariadb.conf.d/98-datastore-move-in.cnf")
# A filter on tables would be unsafe: this member would skip CREATE USER only after Galera has sent it to the others.
IGNORED_DATABASES = ("mysql", "sys")


def read(name: str) -> dict:
    return json.loads((FOLDER / name).read_text()) if (FOLDER / name).exists() else {}


def write(name: str, value: dict) -> None:
    with open(FOLDER / "new", "w") as file:
        json.dump(value, file)
        file.flush()
        os.fsync(file.fileno())
    (FOLDER / "new").replace(FOLDER / name)


def is_working() -> bool:
    return subprocess.run(["systemctl", "is-active", "--quiet", UNIT]).returncode == 0


def client_options(source: dict) -> str:
    options = {"port": 3306, **{key: source[key] for key in ("host", "port", "user", "password") if key in source}}
    # MariaDB's clients verify by default since 11.4, and would reject a certificate that the source has signed itself.
    options["ssl-verify-server-cert"] = int("caCertificate" in source)
    if "caCertificate" in source:
        options["ssl-ca"] = FOLDER / "ca.pem"
    escaped = {key: re.sub(r'([\\"])', r"\\\1", str(value)) for key, value in options.items()}
    return "[client]\n" + "".join(f'{key} = "{value}"\n' for key, value in escaped.items())


def copy_data(source: dict) -> Position:
    """Loads a consistent dump, and returns its position in the source's log."""
    (FOLDER / "source.cnf").write_text(client_options(source), encoding="utf8")
    common = ["--max-allowed-packet=1G", "--default-character-set=utf8mb4"]
    dump = ["mariadb-dump", f"--defaults-file={FOLDER}/source.cnf", *common, "--single-transaction", "--master-data=2"]
    dump += ["--routines", "--events", "--hex-blob", "--no-tablespaces", "--skip-add-locks", "--skip-add-drop-table"]
    with tempfile.TemporaryFile() as errors:
        reader = subprocess.Popen(
            [*dump, "--databases", "--", *open_source(source).databases()], stdout=subprocess.PIPE, stderr=errors
        )
        loader = subprocess.Popen(["mariadb", *common], stdin=subprocess.PIPE, stderr=errors, bufsize=0)
        head, size = b"", 0
        try:
            while block := reader.stdout.read(2**20):
                head, size = head or block, size + len(block)
                loader.stdin.write(block)
                if size % 2**24 == 0:
                    write("state.json", {"phase": "copying", "detail": f"{size // 2**20} MiB"})
            loader.stdin.close()
        except BrokenPipeError:
            reader.kill()
        if any([loader.wait(), reader.wait()]):
            errors.seek(0)
            raise Failure(f"the copy failed: {errors.read().decode(errors='replace').strip().splitlines()[-1][:300]}")
    file, offset = re.search(rb"MASTER_LOG_FILE='(.+?)', MASTER_LOG_POS=(\d+)", head).groups()
    return file.decode(), int(offset)


def start_replication(source: dict, member: Server, position: Position) -> None:
    """The options file lets replication continue after a restart. Both servers may have the default `server_id`."""
    own_id = member.value("SELECT @@GLOBAL.server_id")
    server_id = own_id + 1_000_000 if open_source(source).value("SELECT @@GLOBAL.server_id") == own_id else own_id
    write("original.json", read("original.json") or {"serverId": own_id})
    filters = "".join(f"replicate_ignore_db = {name}\n" for name in IGNORED_DATABASES)
    OPTIONS_FILE.write_text(f"[mysqld]\nserver_id = {server_id}\nwsrep_restart_slave = ON\n{filters}")
    OPTIONS_FILE.chmod(0o644)
    os.sync()
    member.rows(
        "SET GLOBAL server_id = %s, GLOBAL wsrep_restart_slave = ON, GLOBAL replicate_ignore_db = %s",
        server_id,
        ",".join(IGNORED_DATABASES),
    )
    tls = (
        f", MASTER_SSL = 1, MASTER_SSL_VERIFY_SERVER_CERT = 1, MASTER_SSL_CA = '{FOLDER}/ca.pem'"
        if "caCertificate" in source
        else ", MASTER_SSL_VERIFY_SERVER_CERT = 0"
    )
    member.rows(
        "CHANGE MASTER TO MASTER_HOST = %s, MASTER_PORT = %s, MASTER_USER = %s, MASTER_PASSWORD = %s, MASTER_USE_GTID = no, "
        f"MASTER_LOG_FILE = %s, MASTER_LOG_POS = %s, MASTER_CONNECT_RETRY = 5{tls}",
        *(source["host"], source.get("port", 3306), source["user"], source["password"], *position),
    )
    member.rows("START SLAVE")


def fetch_log_again(member: Server) -> None:
    """Discards the relay logs, which a restart of the member can damage, and continues after the last applied write."""
    member.rows("STOP SLAVE")
    status = member.replica_status()
    position = status["Relay_Master_Log_File"], status["Exec_Master_Log_Pos"]
    member.rows("CHANGE MASTER TO MASTER_LOG_FILE = %s, MASTER_LOG_POS = %s", *position)
    member.rows("START SLAVE")


def work() -> None:
    """Runs in a unit of its own, so that it outlives the command that started it."""
    source, member = read("source.json"), open_member()
    if not member.replica_status():
        start_replication(source, member, copy_data(source))

    def report(detail: str) -> None:
        write("state.json", {"phase": "comparing", "detail": detail})

    report("catching up with the source")
    try:
        count = compare(open_source(source), member, report)
    except Failure as failure:
        if "Relay log read failure" not in str(failure):
            raise
        fetch_log_again(member)
        count = compare(open_source(source), member, report)
    write("state.json", {"phase": "ready", "detail": f"{count} tables have the same checksums"})


def start(source: dict) -> dict:
    """Once the member replicates, this only compares the tables again."""
    if is_working():
        return status({})
    FOLDER.mkdir(exist_ok=True)
    # The server reads the CA's certificate from this folder.
    FOLDER.chmod(0o711)
    member = open_member()
    if not member.replica_status():
        (FOLDER / "ca.pem").write_text(source.get("caCertificate", ""))
        (FOLDER / "ca.pem").chmod(0o644)
        checks.check_all(open_source(source), member)
        write("source.json", source)
    elif not read("source.json"):
        raise Refusal("cannot move in while the member is a replica", "someone else has set that up", "end it first")
    write("state.json", {"phase": "copying", "detail": "0 MiB"})
    command = ["systemd-run", "--quiet", "--collect", f"--unit={UNIT}", sys.executable, "-B", __file__, "work"]
    subprocess.run(command, check=True)
    return status({})


def status(_: dict) -> dict:
    was_working, state = is_working(), read("state.json")
    if not state:
        raise Refusal("cannot find a move into this cluster", "none has been started", "run `move-in start`")
    if state["phase"] in ("copying", "comparing") and not was_working:
        return {"phase": "failed", "detail": f"it was interrupted while {state['phase']}"}
    if state["phase"] != "ready":
        return state
    member = open_member()
    if error := member.replication_error():
        return {"phase": "failed", "detail": error}
    return {**state, "lagSeconds": member.replica_status()["Seconds_Behind_Master"]}


def finish(_: dict) -> dict:
    """Its time depends on the lag, and not on the size of the data, because the tables were compared before."""
    state = status({})
    if state["phase"] != "ready":
        raise Refusal(
            "cannot finish a move whose tables have not been found equal",
            f"{state['phase']}: {state['detail']}",
            "run `move-in start`",
        )
    source, member = open_source(read("source.json")), open_member()
    if not source.value("SELECT @@GLOBAL.read_only"):
        remedy = "stop your application, run SET GLOBAL read_only = ON on the source, and finish again"
        raise Refusal(
            "cannot finish while the source accepts writes, because they would be lost", "read_only is off", remedy
        )
    checks.check_log(source)
    checks.check_tables(source)
    position = source.position()
    member.wait_for(position, 30)
    time.sleep(1)
    if source.position() != position:
        remedy = "stop the clients that have the privilege to write in spite of read_only, and finish again"
        raise Refusal("cannot finish while the source is being written to", "its log is still growing", remedy)
    checks.check_same_columns(source, member)
    cancel({})
    return {"phase": "finished", "detail": f"the cluster has all writes up to {position[0]}:{position[1]}"}


def cancel(_: dict) -> dict:
    """Ends replication and deletes the source's password. The data stay."""
    if is_working():
        subprocess.run(["systemctl", "stop", UNIT], check=True)
    if original := read("original.json"):
        member = open_member()
        member.rows("STOP SLAVE")
        member.rows("RESET SLAVE ALL")
        member.rows(
            "SET GLOBAL server_id = %s, GLOBAL wsrep_restart_slave = OFF, GLOBAL replicate_ignore_db = ''",
            original["serverId"],
        )
    OPTIONS_FILE.unlink(missing_ok=True)
    shutil.rmtree(FOLDER, ignore_errors=True)
    return {"phase": "cancelled", "detail": "the data that were copied stay in the cluster"}


def main(command: str) -> None:
    os.umask(0o077)
    try:
        if command == "work":
            return work()
        answer = {
            "result": {"start": start, "status": status, "finish": finish, "cancel": cancel}[command](
                json.load(sys.stdin)
            )
        }
    except Refusal as refusal:
        answer = {"refusal": refusal.args}
    except (Failure, pymysql.MySQLError) as error:
        answer = {"error": str(error.args[-1])}
    if command == "work":
        write("state.json", {"phase": "failed", "detail": answer.get("error") or ": ".join(answer["refusal"][:2])})
    else:
        print(json.dumps(answer))


if __name__ == "__main__":
    main(sys.argv[1])
