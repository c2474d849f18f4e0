"""The errors that the agent reports to users."""


class Failure(Exception):
    """An operation failed. The message names the cause and contains no secret."""


class StoreFailure(Failure):
    """The store could not be read or written. This says nothing about the backups in it."""


class NoRoom(Failure):
    """The data volume has too little free space for the operation."""


class Inconsistent(Failure):
    """The parts of a backup do not belong together, so all of them must be taken again."""


class Refusal(Failure):
    """A request cannot be met. The provider shows it like its own refusals."""

    def __init__(self, rule: str, seen: str, remedy: str) -> None:
        super().__init__(f"{rule}: {seen}")
        self.parts = [rule, seen, remedy]
