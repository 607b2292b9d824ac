export async function copy(text: string) {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // Contests are often served over plain HTTP, where the Clipboard API is unavailable.
  document.addEventListener(
    "copy",
    (event) => {
      event.clipboardData?.setData("text/plain", text);
      event.preventDefault();
    },
    { once: true },
  );
  document.execCommand("copy");
}
