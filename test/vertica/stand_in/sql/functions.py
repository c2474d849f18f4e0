"""Meta-functions: each is a statement of its own, `SELECT name(arguments)`."""

import inspect
import re
from collections.abc import Callable

from ..licence import licence_of
from ..node import rebalance
from ..node.leader import Leader
from ..places import Json
from ..rules import not_imitated, refusal
from . import nodes, parameters, tls
from .request import STRING
from .text import Statement, single_value

ARGUMENT = rf"(?:{STRING}|(?:- )?\w+)"
CALL = re.compile(
    rf"select (?P<name>\w+) \((?: (?P<arguments>{ARGUMENT}(?: , {ARGUMENT})*))? \)(?: as (?P<alias>\w+))?"
)


class Functions:
    """Each public method is a function, and gets its arguments as texts."""

    def __init__(self, leader: Leader, client: Json) -> None:
        self._leader = leader
        self._client = client
        # What the answer has beside its value.
        self._more: Json = {}

    def get_last_good_epoch(self) -> int:
        return self._leader.node.store.epoch

    def get_current_epoch(self) -> int:
        return self._leader.node.store.epoch + 1

    def get_ahm_epoch(self) -> int:
        return self._leader.catalog["ahm"]

    def get_design_ksafe(self) -> int:
        return self._leader.catalog["k"]

    def get_config_parameter(self, name: str) -> str:
        return parameters.current_here(self._leader, parameters.name_of(name), self._client["node"])[0]

    def set_config_parameter(self, name: str, value: str, node: str = "null") -> str:
        with self._leader.changing() as catalog:
            given = [None if argument == "null" else argument for argument in (value, node)]
            self._more["notices"] = parameters.assign(catalog, name, *given)
        return "Parameter set successfully"

    def make_ahm_now(self, despite_nodes_down: str = "false") -> str:
        down, count = len(self._leader.down()), len(self._leader.catalog["nodes"])
        if down and despite_nodes_down != "true":
            raise refusal("ahm-nodes-down", down=down, count=count)
        with self._leader.changing() as catalog:
            catalog["ahm"] = self._leader.node.store.epoch
        return f"AHM set (New AHM Epoch: {catalog['ahm']})"

    def mark_design_ksafe(self, level: str) -> str:
        k = self._checked_k(level)
        for name, table in self._leader.catalog["tables"].items():
            if table["layout"]["copies"] <= k:
                return str(refusal("too-few-buddies", k=k, name=f"{name}_super"))
        with self._leader.changing() as catalog:
            catalog["k"] = k
        return f"Marked design {k}-safe"

    def start_rebalance_cluster(self) -> str:
        rebalance.start(self._leader)
        return "REBALANCING"

    def rebalance_cluster(self) -> str:
        return self._rebalance_in_foreground(None)

    def rebalance_data(self, level: str) -> str:
        nodes.check_admintools(self._client, "rebalance_data")
        return self._rebalance_in_foreground(self._checked_k(level) + 1)

    def cancel_rebalance_cluster(self) -> str:
        rebalance.cancel(self._leader)
        return "CANCELED"

    def install_license(self, text: str) -> str:
        nodes.check_admintools(self._client, "install_license")
        with self._leader.changing() as catalog:
            catalog["licence"] = licence_of(text)
            if catalog["licence"]["nodes"] < len(catalog["nodes"]):
                raise refusal("licence-nodes", permitted=catalog["licence"]["nodes"], count=len(catalog["nodes"]))
        return "Successfully installed the license"

    def security_config_check(self, area: str) -> str:
        if area.upper() != "NETWORK":
            raise not_imitated(f"SECURITY_CONFIG_CHECK('{area}')")
        return tls.network_report(self._leader.catalog)

    def close_all_sessions(self) -> str:
        self._leader.each(self._leader.catalog["up"], "close_sessions", lambda _: {"spared": self._client["id"]})
        return "Close all sessions command sent. Check v_monitor.sessions for progress."

    def close_user_sessions(self, user: str) -> str:
        arguments = {"spared": self._client["id"], "user": user}
        self._leader.each(self._leader.catalog["up"], "close_sessions", lambda _: arguments)
        return f"Close all sessions for user {user} sent. Check v_monitor.sessions for progress."

    def shutdown(self, force: str = "false") -> str:
        facts = self._leader.each(self._leader.catalog["up"], "facts").values()
        if force != "true" and sum(len(node["sessions"]) for node in facts) > 1:
            self._more["notices"] = [refusal("users-connected").said]
            return "Shutdown: aborting shutdown"
        with self._leader.changing() as catalog:
            catalog["clean"] = True
        return "Shutdown: moveout complete"

    def _rebalance_in_foreground(self, copies: int | None) -> str:
        rebalance.start(self._leader, copies)
        self._more["rebalancing"] = self._leader.rebalance["generation"]
        return "REBALANCED"

    def _checked_k(self, level: str) -> int:
        if level not in ("0", "1", "2"):
            raise refusal("invalid-value", value=level, name="K-safety")
        count = sum(not node["ephemeral"] for node in self._leader.catalog["nodes"].values())
        if count < 2 * int(level) + 1:
            raise refusal("too-few-nodes", k=level, needed=2 * int(level) + 1, count=count)
        return int(level)


NAMES = [name for name in vars(Functions) if not name.startswith("_")]


def call(leader: Leader, statement: Statement, client: Json) -> Json | None:
    found = CALL.fullmatch(statement.shape)
    if not found or found["name"] not in NAMES:
        return None
    name = found["name"]
    if not name.startswith("get_") and client["user"] != leader.catalog["superuser"]:
        raise refusal("superuser-only", what=name)
    functions = Functions(leader, client)
    function: Callable[..., object] = getattr(functions, name)
    arguments = [statement.string(argument) for argument in (found["arguments"] or "").split(" , ") if argument]
    try:
        inspect.signature(function).bind(*arguments)
    except TypeError:
        raise not_imitated(f"{name} with {len(arguments)} arguments") from None
    return single_value(found["alias"] or name, function(*arguments)) | functions._more
