/** Formats a duration for a message, in the largest unit that fits. */
export function formatDuration(seconds: number): string {
  const length = Math.abs(seconds);
  if (length < 120) return `${length.toFixed(1)} s`;
  if (length < 7200) return `${Math.round(length / 60)} min`;
  if (length < 172_800) return `${Math.round(length / 3600)} h`;
  return `${Math.round(length / 86_400)} days`;
}
