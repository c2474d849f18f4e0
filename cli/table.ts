import { stripVTControlCharacters } from "node:util";
import Table from "cli-table3";

/** The default width of most terminals, in columns. */
const terminalWidth = 80;
const noBorders = Object.fromEntries(
  [
    "top",
    "top-mid",
    "top-left",
    "top-right",
    "bottom",
    "bottom-mid",
    "bottom-left",
    "bottom-right",
    "left",
    "left-mid",
    "mid",
    "mid-mid",
    "right",
    "right-mid",
    "middle",
  ].map((part) => [part, ""]),
);

/**
 * Formats rows as a borderless table with a header. If the table is wider than the terminal, the cells of the column
 * named `wrapColumn` wrap onto further lines. If it is still too wide, the gap between columns shrinks.
 */
export function formatTable(head: string[], rows: string[][], wrapColumn?: string): string {
  const cells = [head, ...rows].map((row) => row.map((cell) => stripVTControlCharacters(cell)));
  const widestOf = (column: number, parts: (cell: string) => string[]) =>
    Math.max(...cells.flatMap((row) => parts(row[column]!)).map(({ length }) => length));
  const widths = head.map((_, column) => widestOf(column, (cell) => [cell]));
  const excessWidth = (gap: number) => widths.reduce((sum, width) => sum + gap + width, 0) - gap - terminalWidth;
  const column = cells[0]!.findIndex((name) => name === wrapColumn);
  if (column >= 0 && excessWidth(2) > 0)
    widths[column] = Math.max(
      widths[column]! - excessWidth(2),
      widestOf(column, (cell) => cell.split(" ")),
    );
  const gap = excessWidth(2) > 0 ? 1 : 2;
  const lines = new Table({
    head,
    chars: noBorders,
    style: { head: [], border: [], "padding-left": 0, "padding-right": gap },
    colWidths: widths.map((width) => width + gap),
    wordWrap: true,
  });
  lines.push(...rows);
  return lines.toString().replace(/ +$/gm, "");
}
