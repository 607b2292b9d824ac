/** Base64 and text encoding. */
export const toBase64 = (bytes: Uint8Array) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

export const fromBase64 = (base64: string) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

/** Decodes UTF-8, or UTF-16 with a byte-order mark. */
export function decode(bytes: Uint8Array): string {
  const mark = bytes.subarray(0, 2).join();
  return new TextDecoder(mark === "255,254" ? "utf-16le" : mark === "254,255" ? "utf-16be" : "utf-8").decode(bytes);
}

/** Returns the text of an API value that is either a string or, if not valid UTF-8, base64. */
export const textOf = (text?: string | null, base64?: string | null) => text ?? decode(fromBase64(base64 ?? ""));
