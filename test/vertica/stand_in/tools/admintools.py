"""/opt/vertica/bin/admintools -t TOOL. It never prompts, prints everything on standard output, and fails with 1."""

import os
from collections.abc import Callable

from .. import places
from ..rules import not_imitated, refusal
from . import options, shaping, starting, views
from .cluster import Cluster

DATABASE = "-d --database!"
HOSTS = "-s --hosts!"
PASSWORD = "-p --password="
FORCE = "-F --force"
WAITING = ["-i --noprompts", "--timeout="]
CREATION = [
    *("-c --catalog_path=", "-D --data_path=", "-l --license=", "-P --policy="),
    *("--force-removal-at-creation", "--skip-fs-checks", "--skip-package-install"),
]

TOOLS: dict[str, tuple[Callable[[Cluster], None], list[str]]] = {
    "create_db": (shaping.create_db, [DATABASE, HOSTS, PASSWORD, *CREATION, *WAITING]),
    "drop_db": (shaping.drop_db, [DATABASE]),
    "db_add_node": (shaping.db_add_node, [DATABASE, "-s -a --hosts --add!", PASSWORD, *WAITING]),
    "db_remove_node": (shaping.db_remove_node, [DATABASE, HOSTS, PASSWORD, "--skip-directory-cleanup", *WAITING]),
    "rebalance_data": (shaping.rebalance_data, [DATABASE, "-k --ksafety!", PASSWORD]),
    "upgrade_license_key": (shaping.upgrade_license_key, [DATABASE, "-l --license!", PASSWORD]),
    "set_restart_policy": (shaping.set_restart_policy, [DATABASE, "-p --policy!"]),
    "distribute_config_files": (shaping.distribute_config_files, []),
    "start_db": (starting.start_db, [DATABASE, PASSWORD, FORCE, *WAITING]),
    "restart_db": (starting.restart_db, [DATABASE, "-e --epoch!", PASSWORD, *WAITING]),
    "return_epoch": (starting.return_epoch, [DATABASE]),
    "stop_db": (starting.stop_db, [DATABASE, PASSWORD, FORCE, *WAITING]),
    "restart_node": (starting.restart_node, [DATABASE, HOSTS, PASSWORD, FORCE, *WAITING]),
    "stop_node": (starting.stop_node, [HOSTS]),
    "stop_host": (starting.stop_node, [HOSTS]),
    "kill_node": (starting.kill_node, [HOSTS]),
    "kill_host": (starting.kill_node, [HOSTS]),
    "view_cluster": (views.view_cluster, ["-d --database=", "-x --xpand"]),
    "list_allnodes": (views.list_allnodes, []),
    "list_db": (views.list_db, [DATABASE]),
    "show_active_db": (views.show_active_db, []),
    "db_status": (views.db_status, ["-s --status!"]),
}


def main(arguments: list[str]) -> int:
    if len(arguments) < 2 or arguments[0] not in ("-t", "--tool"):
        raise not_imitated("admintools without -t TOOL as its first option")
    if arguments[1] not in TOOLS:
        raise not_imitated(f"the tool {arguments[1]}")
    tool, listed = TOOLS[arguments[1]]
    given = options.parse(arguments[1], listed, arguments[2:])
    if os.getuid() == 0 or os.getuid() != places.CONFIG.stat().st_uid:
        raise refusal("not-dba")
    if not places.EULA_ACCEPTED.exists():
        raise refusal("eula")
    if PASSWORD in listed and given["password"] is None:
        print("Info: no password specified, using none")
    tool(Cluster(given))
    return 0
