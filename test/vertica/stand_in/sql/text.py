"""The text of statements, cut into tokens."""

import re

from ..places import Json
from ..rules import not_imitated, refusal

TOKEN = re.compile(
    r"""(?P<blank>\s+|--[^\n]*|/\*.*?\*/)
      | (?P<string>[eE]'(?:[^'\\]|\\.|'')*'|'(?:[^']|'')*'|\$(?P<tag>\w*)\$.*?\$(?P=tag)\$)
      | (?P<quoted>"(?:[^"]|"")*")
      | (?P<word>\d+\.\d+|\w+)
      | (?P<sign>::|<>|!=|<=|>=|\|\||//|.)""",
    re.VERBOSE | re.DOTALL,
)

# See schemas.py.
TABLE_IN_SCHEMA = re.compile(r"\b(from|into|join|table|exists|copy) (?!public |v_catalog |v_monitor )(\w+) \. (\w+)")


def split(script: str) -> list[str]:
    """The statements of a script, without their semicolons."""
    statements, start, empty = [], 0, True
    for token in TOKEN.finditer(f"{script}\n;"):
        if token["sign"] == ";":
            statements += [] if empty else [script[start : token.start()]]
            start, empty = token.end(), True
        elif not token["blank"]:
            empty = False
    return statements


def quoted(value: str) -> str:
    return "'" + value.replace("'", "''") + "'"


def value_of(literal: str) -> str:
    if literal.startswith("$"):
        return literal[literal.index("$", 1) + 1 : literal.rindex("$", 0, -1)]
    if literal[0] in "eE":
        escapes = {"n": "\n", "t": "\t", "r": "\r"}
        return re.sub(r"(?s)\\(.)|''", lambda found: escapes.get(found[1], found[1] or "'"), literal[2:-1])
    return literal[1:-1].replace("''", "'")


class Statement:
    """`shape` is its tokens in small letters with one space between them, and $0, $1 and so on for its strings."""

    def __init__(self, source: str) -> None:
        self.strings: list[str] = []
        shape = " ".join(self.shape_of(token) for token in TOKEN.finditer(source) if not token["blank"])
        self.shape = TABLE_IN_SCHEMA.sub(r"\1 \2__\3", shape)
        self.tokens = self.shape.split(" ")

    def shape_of(self, token: re.Match[str]) -> str:
        if token["string"]:
            self.strings.append(value_of(token[0]))
            return f"${len(self.strings) - 1}"
        if token["quoted"] and not re.fullmatch(r'"\w+"', token[0]):
            raise not_imitated("names with other signs than letters, digits and _")
        if token["sign"] in ("'", '"', "$", "`", "[", "?"):
            raise refusal("syntax", near=token[0])
        return token[0].strip('"').lower()

    def string(self, token: str) -> str:
        """The value of a string or of a number."""
        return self.strings[int(token[1:])] if token.startswith("$") else token.replace(" ", "")

    def text_of(self, shape: str) -> str:
        return re.sub(r"\$\d+", lambda found: quoted(self.string(found[0])), shape)


def outside_brackets(tokens: list[str]) -> list[tuple[int, str]]:
    """The tokens that no brackets and no CASE enclose, each with its place."""
    found, depth = [], 0
    for at, token in enumerate(tokens):
        depth -= token in (")", "end")
        if depth == 0:
            found.append((at, token))
        depth += token in ("(", "case")
    return found


def items_of(tokens: list[str]) -> list[list[str]]:
    """The parts of a list with commas."""
    commas = [at for at, token in outside_brackets(tokens) if token == ","]
    return [tokens[start + 1 : end] for start, end in zip([-1, *commas], [*commas, len(tokens)])]


def single_value(name: str, value: object) -> Json:
    return {"tag": "SELECT", "columns": [[name, "int" if isinstance(value, int) else "varchar"]], "rows": [[value]]}
