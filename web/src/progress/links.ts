/** Returns the address of the progress page. */
export function progressPath(query: { tenant?: string; user?: string; cursor?: string }) {
  const search = `${new URLSearchParams(Object.entries(query).filter(([, value]) => value))}`;
  return search ? `/progress?${search}` : "/progress";
}
