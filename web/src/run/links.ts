/** A program and its input in the fragment of a URL, which is not sent to the server. */
import { textOf, toBase64 } from "../parts/encoding";

export interface Snippet {
  language: string;
  source: string;
  input: string;
}

/** Mail and chat programs cut off or refuse longer links. */
const MAX_BYTES = 64 << 10;

export function linkTo({ language, source, input }: Snippet) {
  const bytes = new TextEncoder().encode(JSON.stringify([language, source, input]));
  if (bytes.length > MAX_BYTES) throw new Error("a link can hold 64 KiB of program and input, so send a file instead");
  return `${location.origin}/run#${toBase64(bytes)}`;
}

/** Returns nothing if the link is damaged. */
export function snippetIn(hash: string): Snippet | undefined {
  try {
    const [language, source, input = ""] = (JSON.parse(textOf(null, hash.slice(1))) as unknown[]).map(String);
    return language && source !== undefined ? { language, source, input } : undefined;
  } catch {
    return undefined;
  }
}
