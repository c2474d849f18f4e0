"""What admintools and the installer run on a host through SSH: see hosts.py."""

import json
import sys

from ..places import Json
from ..rules import Refusal, refusal
from . import machine, process, snapshots

ACTIONS: Json = {action.__name__: action for action in [*machine.ACTIONS, *process.ACTIONS, *snapshots.ACTIONS]}


def main(_arguments: list[str]) -> int:
    for line in sys.stdin:
        action, arguments = json.loads(line)
        try:
            answer = {"value": ACTIONS[action](**arguments)}
        except Refusal as refused:
            answer = {"refusal": refused.said}
        except OSError as error:
            answer = {"refusal": refusal("host-failed", why=error).said}
        print(json.dumps(answer), flush=True)
    return 0
