"""Refusals, worded by rules.toml."""

from functools import cache

from .places import OWN, Json

# The number of an error whose number in Vertica is not known.
UNKNOWN_CODE = 9999


class Refusal(Exception):
    """`said` has its message, severity, code and SQLSTATE; it travels between processes as JSON."""

    def __init__(self, said: Json) -> None:
        super().__init__(said["message"])
        self.said = said

    def line(self) -> str:
        """As vsql prints it."""
        return f"{self.said['severity']} {self.said['code']}:  {self.said['message']}"


@cache
def table() -> Json:
    import tomllib  # Only a refusal pays for loading it.

    return tomllib.loads((OWN / "rules.toml").read_text())


def refusal(rule: str, **values: object) -> Refusal:
    row = table()["rule"][rule]
    return Refusal(
        {
            "message": row["says"].format(**values),
            "severity": row.get("severity", "ERROR"),
            "code": row.get("code", UNKNOWN_CODE),
            "state": row.get("state", "55000"),
        }
    )


def not_imitated(what: str) -> Refusal:
    return refusal("not-imitated", what=what)
