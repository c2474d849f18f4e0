"""On the leader: finds what a statement is, and runs it."""

import re

from ..node.leader import Leader
from ..places import Json
from ..rules import not_imitated, refusal
from . import accounts, functions, nodes, parameters, query, schemas, tables, tls
from .request import Request
from .text import Statement

FORMS = [*tables.FORMS, *schemas.FORMS, *accounts.FORMS, *parameters.FORMS, *nodes.FORMS, *tls.FORMS]
# These look for themselves who may run them.
OPEN_TO_ALL = (tables.create, tables.drop, accounts.alter_user)


def execute(leader: Leader, source: str, client: Json) -> Json:
    statement = Statement(source)
    if result := functions.call(leader, statement, client) or parameters.show(leader, statement, client):
        return result
    if statement.tokens[0] in ("select", "with", "values"):
        return query.select(leader, statement, client)
    for pattern, tag, run in FORMS:
        if found := re.fullmatch(pattern, statement.shape):
            if run not in OPEN_TO_ALL and client["user"] != leader.catalog["superuser"]:
                raise refusal("superuser-only", what=tag)
            with leader.changing() as catalog:
                request = Request(leader, catalog, client, statement, found)
                run(request)
            return {"tag": tag, "notices": request.notices}
    raise not_imitated(f"this statement: {statement.shape[:100]}")
