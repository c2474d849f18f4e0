"""Runs CQL on this member. As a program, it reads a request as JSON from standard input, and prints the answer."""

import json
import logging
import ssl
import sys
import warnings

from cassandra import AuthenticationFailed, ConsistencyLevel
from cassandra.auth import PlainTextAuthProvider
from cassandra.cluster import Cluster, NoHostAvailable, Session
from cassandra.policies import WhiteListRoundRobinPolicy

logging.getLogger("cassandra").addHandler(logging.NullHandler())
warnings.simplefilter("ignore", DeprecationWarning)


def log_in(server: dict, login: dict) -> Session | None:
    """Returns a session, or None if the member rejects the password."""
    context = ssl.create_default_context(cafile=server["caFile"])
    context.check_hostname = False
    cluster = Cluster(
        [server["address"]],
        server["port"],
        auth_provider=PlainTextAuthProvider(login["name"], login["password"]),
        ssl_context=context,
        load_balancing_policy=WhiteListRoundRobinPolicy([server["address"]]),
        protocol_version=4,
        connect_timeout=20,
        control_connection_timeout=20,
        max_schema_agreement_wait=40,
        schema_metadata_enabled=False,
        token_metadata_enabled=False,
    )
    try:
        session = cluster.connect()
    except NoHostAvailable as failure:
        [error] = failure.errors.values()
        # A member that cannot reach the replicas of its accounts also reports a failed authentication.
        if isinstance(error, AuthenticationFailed) and "Unable to perform" not in str(error):
            return None
        raise
    session.default_timeout, session.default_consistency_level = 45, ConsistencyLevel.LOCAL_QUORUM
    return session


def administrator_session(server: dict) -> Session:
    """During a rotation of the CA, one of several passwords is valid."""
    for login in server["logins"]:
        if session := log_in(server, login):
            return session
    raise AuthenticationFailed("the member rejects the role datastores")


def accepts(server: dict, login: dict) -> bool:
    if session := log_in(server, login):
        session.cluster.shutdown()
    return session is not None


def answer(request: dict) -> dict:
    """Queries must select JSON. `tests` are logins to try."""
    session = administrator_session(request["server"])
    with session.cluster:
        rows = [[json.loads(row[0]) for row in session.execute(statement)] for statement in request["statements"]]
    return {
        "rows": rows,
        "accepted": [login["name"] for login in request["tests"] if accepts(request["server"], login)],
    }


if __name__ == "__main__":
    try:
        print(json.dumps(answer(json.load(sys.stdin))))
    except Exception as error:
        sys.exit(f"Cassandra: {str(error)[:300]}")
