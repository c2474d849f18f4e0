"""Tables, as vsql and admintools print them."""

from collections.abc import Collection


def aligned(
    header: list[str], rows: list[list[str]], numbers: Collection[int] = (), centred: bool = False
) -> list[str]:
    """The header, a rule, and the rows. The columns at the places `numbers` are set to the right."""
    widths = [max(len(row[at]) for row in [header, *rows]) for at in range(len(header))]
    head = [f"{name:^{width}}" if centred else name.ljust(width) for name, width in zip(header, widths)]
    body = [
        [cell.rjust(widths[at]) if at in numbers else cell.ljust(widths[at]) for at, cell in enumerate(row)]
        for row in rows
    ]
    rule = "+".join("-" * (width + 2) for width in widths)
    return [f" {' | '.join(head)} ", rule, *(f" {' | '.join(row)}".rstrip() for row in body)]
