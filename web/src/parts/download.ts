/** Saves data from the page as a file. */

/** Milliseconds that the browser gets to start the download. */
const URL_LIFETIME = 60_000;

export function saveFile(name: string, content: Blob) {
  const href = URL.createObjectURL(content);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), URL_LIFETIME);
}
