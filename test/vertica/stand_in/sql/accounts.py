"""Users, their passwords, and authentication records."""

import ipaddress

from .. import wire
from ..node import login
from ..node.catalog import check_password, new_password
from ..places import Json
from ..rules import not_imitated, refusal
from .request import NAMES, STRING, Form, Request
from .tables import grantees_of

ACCESS = {"local": "LOCAL", "host": "HOST", "host tls": "HOSTSSL", "host no tls": "HOSTNOSSL"}


def is_password(stored: Json | None, password: str) -> bool:
    return wire.stored_hash(password, bytes.fromhex(stored["salt"])) == stored["hash"] if stored else not password


def create_user(request: Request) -> None:
    check_password(request["password"])
    request.create("users", request["name"], {"password": new_password(request["password"])})


def alter_user(request: Request) -> None:
    user = request.existing("users", request["name"])
    if request.client["user"] != request.catalog["superuser"]:
        if request.client["user"] != request["name"]:
            raise refusal("superuser-only", what="ALTER USER")
        if not is_password(user["password"], request["old"]):
            raise refusal("old-password")
    check_password(request["password"])
    user["password"] = new_password(request["password"])


def lock_user(request: Request) -> None:
    request.existing("users", request["name"])["locked"] = request["switch"] == "lock"


def drop_user(request: Request) -> None:
    name, catalog = request["name"], request.catalog
    if request["optional"] and name not in catalog["users"]:
        return
    request.existing("users", name)
    if name == catalog["superuser"] or any(table["owner"] == name for table in catalog["tables"].values()):
        raise refusal("still-needed")
    del catalog["users"][name]
    catalog["creators"] = [user for user in catalog["creators"] if user != name]
    for granted in [*catalog["tables"].values(), *catalog["schemas"].values()]:
        granted["grants"].pop(name, None)
    for record in catalog["records"].values():
        record["granted"] = [user for user in record["granted"] if user != name]


def create_record(request: Request) -> None:
    method = request["method"].lower()
    if method not in login.METHODS:
        raise not_imitated(f"the authentication method {method}")
    try:
        network = None if request["local"] else str(ipaddress.ip_network(request["network"], strict=False))
    except ValueError:
        raise refusal("invalid-value", value=request["network"], name="HOST") from None
    record = {"method": method, "access": ACCESS[request["local"] or request["host"]], "network": network}
    request.create("records", request["name"], {**record, "priority": 0, "enabled": True, "granted": []})


def alter_record(request: Request) -> None:
    record = request.existing("records", request["name"])
    if request["priority"]:
        record["priority"] = int(request["priority"])
    else:
        record["enabled"] = request["switch"] == "enable"


def grant_record(request: Request) -> None:
    record = request.existing("records", request["name"])
    record["granted"] = sorted({*record["granted"], *grantees_of(request)})


def revoke_record(request: Request) -> None:
    record = request.existing("records", request["name"])
    record["granted"] = sorted(set(record["granted"]) - set(grantees_of(request)))


def drop_record(request: Request) -> None:
    if request["optional"] and request["name"] not in request.catalog["records"]:
        return
    if request.existing("records", request["name"])["granted"] and not request["cascade"]:
        raise refusal("record-granted")
    del request.catalog["records"][request["name"]]


PASSWORD = rf"identified by (?P<password>{STRING})"
RECORD = r"authentication (?P<name>\w+)"
FORMS: list[Form] = [
    (rf"create user (?P<name>\w+)(?: {PASSWORD})?", "CREATE USER", create_user),
    (rf"alter user (?P<name>\w+) {PASSWORD}(?: replace (?P<old>{STRING}))?", "ALTER USER", alter_user),
    (r"alter user (?P<name>\w+) account (?P<switch>lock|unlock)", "ALTER USER", lock_user),
    (r"drop user (?P<optional>if exists )?(?P<name>\w+)", "DROP USER", drop_user),
    (
        rf"create {RECORD} method (?P<method>{STRING})"
        rf" (?:(?P<local>local)|(?P<host>host(?: tls| no tls)?) (?P<network>{STRING}))",
        "CREATE AUTHENTICATION",
        create_record,
    ),
    (
        rf"alter {RECORD} (?:priority (?P<priority>\d+)|(?P<switch>enable|disable))",
        "ALTER AUTHENTICATION",
        alter_record,
    ),
    (rf"grant {RECORD} to (?P<users>{NAMES})", "GRANT AUTHENTICATION", grant_record),
    (rf"revoke {RECORD} from (?P<users>{NAMES})", "REVOKE AUTHENTICATION", revoke_record),
    (
        r"drop authentication (?P<optional>if exists )?(?P<name>\w+)(?P<cascade> cascade)?",
        "DROP AUTHENTICATION",
        drop_record,
    ),
]
