"""/opt/vertica/sbin/verticad start | stop | status: what happens to this host's node at a boot and at a shutdown."""

import os
import pwd
import signal

from .. import places
from ..node import catalog as catalogs
from ..node import spread
from ..places import Json
from ..rules import not_imitated
from . import process
from .conf import Conf
from .hosts import own_among


def start(conf: Conf, node: Json) -> None:
    """Never starts a database of several nodes, nor a node that has lost its data."""
    policy = conf.section(node["database"])["restartpolicy"]
    nodes = {other["name"]: other["address"] for other in conf.nodes(node["database"])}
    catalog = catalogs.load(node["catalog"])
    if policy == "never" or not catalog or process.hindrance(node, force=False):
        return
    if len(nodes) == 1:
        if policy == "always" and catalog["clean"]:
            process.start(node, {"nodes": nodes, "starting": nodes})
    elif catalog["k"] and any(status["state"] == "UP" for status in spread.ask(nodes.values()).values()):
        process.start(node, {"nodes": nodes, "starting": {}})


def main(arguments: list[str]) -> int:
    if arguments not in (["start"], ["stop"], ["status"]):
        raise not_imitated(f"verticad {' '.join(arguments)}")
    if os.getuid() == 0:
        dba = pwd.getpwuid(places.CONFIG.stat().st_uid)
        os.initgroups(dba.pw_name, dba.pw_gid)
        os.setgid(dba.pw_gid)
        os.setuid(dba.pw_uid)
    conf = Conf()
    own = [node for node in conf.all_nodes() if own_among([node["address"]])]
    if arguments == ["status"]:
        running = any(map(process.is_running, own))
        print(f"Vertica: {'running' if running else 'not running'}")
        return 0 if running else 3
    for node in own:
        if arguments == ["start"]:
            start(conf, node)
        else:
            process.stop(node, signal.SIGTERM)
    return 0
