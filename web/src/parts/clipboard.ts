export async function copy(text: string) {
  if (isSecureContext) return navigator.clipboard.writeText(text);
  // Contest halls are often served over plain HTTP, where there is only this.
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
