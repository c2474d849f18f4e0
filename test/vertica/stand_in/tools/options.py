"""Options of the commands. One that is not listed is refused, for Vertica may have it."""

import optparse
from typing import NoReturn

from ..places import Json
from ..rules import not_imitated, refusal


class Parser(optparse.OptionParser):
    def error(self, msg: str) -> NoReturn:
        raise not_imitated(f"this use of {self.prog}: {msg}")


def parse(command: str, listed: list[str], arguments: list[str]) -> Json:
    """An entry has an option's spellings, and the first long one is its key. "=" takes a value, "!" demands one."""
    parser = Parser(prog=command)
    required = []
    for entry in listed:
        option = parser.add_option(*entry.rstrip("=!").split(), action="store" if entry[-1] in "=!" else "store_true")
        required += [option] if entry.endswith("!") else []
    values, words = parser.parse_args(arguments)
    if words:
        parser.error("words that are no options")
    for option in required:
        if not vars(values)[str(option.dest)]:
            raise refusal("option-missing", option=option.get_opt_string())
    return vars(values)
