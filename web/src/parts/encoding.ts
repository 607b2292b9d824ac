/** Base64 and text encoding. */
export const toBase64 = (bytes: Uint8Array) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

export const fromBase64 = (base64: string) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

/** Decodes UTF-8, or UTF-16 with a byte-order mark. With `fatal`, it throws instead of replacing. */
function decode(bytes: Uint8Array, fatal = false): string {
  const mark = bytes.subarray(0, 2).join();
  const encoding = mark === "255,254" ? "utf-16le" : mark === "254,255" ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding, { fatal }).decode(bytes);
}

/** The error for a file in another encoding, whose letters would be lost. */
export class NotUtf8 extends Error {}

/** Reads a text file. */
export async function readText(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const text = decode(bytes);
  if (text.includes("\0")) throw new Error(`not a text file: ${file.name}; if it has text, save it as UTF-8`);
  try {
    return decode(bytes, true);
  } catch {
    const line = text.slice(0, text.indexOf("\ufffd")).split("\n").length;
    throw new NotUtf8(`the file ${file.name} is not UTF-8 in line ${line}: save it as UTF-8`);
  }
}

/** Returns the text of an API value that is either a string or, if not valid UTF-8, base64. */
export const textOf = (text?: string | null, base64?: string | null) => text ?? decode(fromBase64(base64 ?? ""));
