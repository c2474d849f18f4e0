"""Schemas whose tables inherit their privileges. The table `t` of the schema `s` is stored as `s__t`."""

from ..rules import not_imitated
from .request import NAMES, Form, Request
from .tables import grantees_of

PRIVILEGE = "(?:usage|create|select|insert|update|delete|references|truncate|alter|drop)"


def create(request: Request) -> None:
    if "__" in request["name"]:
        raise not_imitated("two underscores in the name of a schema")
    if not request["optional"] or request["name"] not in request.catalog["schemas"]:
        request.create("schemas", request["name"], {"grants": {}})


def drop(request: Request) -> None:
    name, catalog = request["name"], request.catalog
    if request["optional"] and name not in catalog["schemas"]:
        return
    request.existing("schemas", name)
    del catalog["schemas"][name]
    catalog["tables"] = {key: table for key, table in catalog["tables"].items() if not key.startswith(f"{name}__")}


def grant(request: Request) -> None:
    grants = request.existing("schemas", request["name"])["grants"]
    for user in grantees_of(request):
        grants[user] = sorted({*grants.get(user, []), *request.names("rights")})


def revoke(request: Request) -> None:
    grants = request.existing("schemas", request["name"])["grants"]
    for user in grantees_of(request):
        grants[user] = sorted(set(grants.get(user, [])) - set(request.names("rights")))


ON_SCHEMA = rf"(?P<rights>{PRIVILEGE}(?: , {PRIVILEGE})*) on schema (?P<name>\w+)"
FORMS: list[Form] = [
    (
        r"create schema (?P<optional>if not exists )?(?P<name>\w+) default include schema privileges",
        "CREATE SCHEMA",
        create,
    ),
    (r"drop schema (?P<optional>if exists )?(?P<name>\w+) cascade", "DROP SCHEMA", drop),
    (rf"grant {ON_SCHEMA} to (?P<users>{NAMES})", "GRANT PRIVILEGE", grant),
    (rf"revoke {ON_SCHEMA} from (?P<users>{NAMES})", "REVOKE PRIVILEGE", revoke),
]
