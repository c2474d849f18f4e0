"""/opt/vertica/sbin/install_vertica and update_vertica: make hosts a cluster, from the admintools.conf of this one."""

import os
import pwd
import shlex
import subprocess
from pathlib import Path

from .. import places
from ..licence import read_licence
from ..places import Json
from ..rules import not_imitated, refusal
from . import machine, options
from .conf import Conf
from .hosts import Hosts, addresses_of, own_among, side_by_side

OPTIONS = [
    *("-s --hosts=", "-A --add-hosts=", "-R --remove-hosts=", "-r --deb --rpm=", "--no-rpm-copy", "--clean"),
    *("-u --dba-user=", "-g --dba-group=", "-l --dba-user-home=", "--dba-user-password-disabled", "-d --data-dir="),
    *("-i --ssh-identity=", "-L --license=", "-Y --accept-eula", "-T --point-to-point", "-U --broadcast"),
    *("--failure-threshold=", "--no-system-configuration", "--ignore-install-config", "--ignore-aws-instance-type"),
]
LEVELS = ["HINT", "WARN", "FAIL", "HALT", "NONE"]


def main(arguments: list[str]) -> int:
    given = options.parse("install_vertica", OPTIONS, arguments)
    if os.getuid() != 0:
        raise refusal("installer-not-root")
    print(f"Vertica Analytic Database {places.release()} Installation Tool\n\n>> Validating options...")
    conf = Conf()
    members, leaving = members_of(conf, given)
    files = files_of(given)
    dba = dba_of(given)
    hosts = connect(conf, given)
    print(">> Validating software versions (rpm or deb)...")
    side_by_side(members + leaving, lambda host: install_package(hosts, host, given))
    if not given["dba_user_password_disabled"]:
        for host, has_user in hosts.ask_all(members, "has_user", lambda _: {"name": dba["user"]}).items():
            if not has_user:
                raise refusal("dba-password", user=dba["user"], host=host)
    check_prerequisites(hosts, members, given["failure_threshold"] or "WARN")
    describe(conf, members, given, dba)
    print(">> Creating or validating DB Admin user/group...")
    hosts.ask_all(members, "set_up", lambda _: {"dba": dba, "data": conf.file["Configuration"]["default_base"]})
    print(">> Establishing DB Admin SSH connectivity...")
    keys = hosts.ask_all(members, "public_key", lambda _: {"user": dba["user"]})
    hosts.ask_all(members, "trust", lambda _: {"user": dba["user"], "keys": list(keys.values())})
    print(">> Sending new cluster configuration to all nodes...")
    hosts.ask_all(members + leaving, "put", lambda _: {"files": {**files, str(places.ADMINTOOLS_CONF): conf.text()}})
    print("Installation complete.")
    return 0


def members_of(conf: Conf, given: Json) -> tuple[list[str], list[str]]:
    """The hosts that the cluster is to have, and those that leave it."""
    named, added, leaving = (addresses_of(given[key] or "") for key in ("hosts", "add_hosts", "remove_hosts"))
    if given["clean"] and conf.databases():
        raise refusal("clean-with-database")
    present = [] if given["clean"] else conf.hosts
    if present and named and set(named) != set(present):
        raise refusal("hosts-differ", hosts=",".join(present))
    if (added or leaving) and not present:
        raise refusal("no-cluster")
    for host in set(added) & set(present):
        raise refusal("host-in-cluster", host=host)
    for host in set(leaving) - set(present):
        raise refusal("host-not-in-cluster", host=host)
    for node in conf.all_nodes():
        if node["address"] in leaving:
            raise refusal("host-in-database", host=node["address"], database=node["database"])
    if added and conf.file["Configuration"]["controlmode"] == "pt2pt" and not given["point_to_point"]:
        raise refusal("point-to-point-again")
    members = [host for host in (present or named or ["127.0.0.1"]) + added if host not in leaving]
    if len(members) > 1 and any(host.startswith("127.") for host in members):
        raise refusal("localhost-cluster")
    if not own_among(members):
        raise refusal("installer-outside")
    return members, leaving


def files_of(given: Json) -> dict[str, str]:
    """What goes to every host beside admintools.conf. What this host has from an earlier run goes too."""
    files = {path: path.read_text() for path in (places.LICENCE, places.EULA_ACCEPTED) if path.exists()}
    if given["license"]:
        files[places.LICENCE] = read_licence(
            str(places.COMMUNITY_LICENCE) if given["license"] == "CE" else given["license"]
        )
    if given["accept_eula"]:
        files[places.EULA_ACCEPTED] = "accepted\n"
    return {str(path): text for path, text in {**files, places.CONFIGURED_RELEASE: places.release()}.items()}


def dba_of(given: Json) -> Json:
    user = given["dba_user"] or "dbadmin"
    owner = pwd.getpwuid(places.CONFIG.stat().st_uid).pw_name
    if owner not in ("root", user):
        raise refusal("dba-differs", user=owner)
    home = pwd.getpwnam(user).pw_dir if machine.has_user(user) else f"/home/{user}"
    return {"user": user, "group": given["dba_group"] or "verticadba", "home": given["dba_user_home"] or home}


def connect(conf: Conf, given: Json) -> Hosts:
    """As root, or as the user who ran sudo and with sudo there."""
    user = os.environ.get("SUDO_USER") or "root"
    ssh = ["ssh", *shlex.split(conf.file["SSHConfig"]["ssh_options"]), "-o", "UserKnownHostsFile=/dev/null", "-l", user]
    return Hosts(ssh + (["-i", given["ssh_identity"]] if given["ssh_identity"] else []), "sudo -n " * (user != "root"))


def install_package(hosts: Hosts, host: str, given: Json) -> None:
    """Gives a host the package of --deb, unless it has this host's release."""
    ended = hosts.shell(host, f"sh -c 'cat {places.OWN}/release 2>/dev/null || echo none'")
    if ended.returncode:
        raise refusal("installer-login", host=host, why=ended.stderr.decode().strip())
    has = ended.stdout.decode().strip()
    if has == places.release():
        return
    if not given["deb"] or given["no_rpm_copy"]:
        raise refusal("package-differs", where=host, other=has, own=places.release())
    offered = subprocess.run(["dpkg-deb", "--field", given["deb"], "Version"], capture_output=True, text=True).stdout
    if offered.strip() != places.release():
        raise refusal("package-differs", where=given["deb"], other=offered.strip() or "none", own=places.release())
    script = 'f=$(mktemp) && cat >"$f" && dpkg -i "$f"; s=$?; rm -f "$f"; exit $s'
    ended = hosts.shell(host, f"sh -c {shlex.quote(script)}", Path(given["deb"]).read_bytes())
    if ended.returncode:
        raise refusal("host-failed", why=f"{host}: {ended.stderr.decode().strip()}")


def check_prerequisites(hosts: Hosts, members: list[str], threshold: str) -> None:
    if threshold not in LEVELS:
        raise not_imitated(f"the failure threshold {threshold}")
    print(">> Validating node and cluster prerequisites...")
    levels = []
    for host, found in hosts.ask_all(members, "shortcomings").items():
        if found:
            print(f"Prerequisites not fully met during local (OS) configuration for\nverify-{host}.xml:")
        for level, code, text in found:
            print(f"    {level} ({code}): {text}")
            levels.append(LEVELS.index(level))
    if max(levels, default=-1) >= LEVELS.index(threshold):
        raise refusal("prerequisites", threshold=threshold)
    print(f"System prerequisites passed.  Threshold = {threshold}")


def describe(conf: Conf, members: list[str], given: Json, dba: Json) -> None:
    settings = conf.file["Configuration"]
    if given["data_dir"] or not conf.hosts:
        settings["default_base"] = given["data_dir"] or dba["home"]
    if given["point_to_point"] or given["broadcast"]:
        settings["controlmode"] = "pt2pt" if given["point_to_point"] else "broadcast"
    conf.set_hosts(members)
