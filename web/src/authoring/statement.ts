/** The names and limits of the files that the form adds to a statement. */
import type { Settings, StatementFile } from "./settings";

const MAX_IMAGES = 64;
/** In base64, this much fits into the server's default limit for a problem in JSON. */
const MAX_NEW_BYTES = 20 << 20;

export const isPdf = (file: File) => /\.pdf$/i.test(file.name);

/** Throws if the form cannot take another file. */
export function checkRoom(file: File, { images, pdf }: Settings) {
  if (!file.size) throw new Error(`the file ${file.name} is empty`);
  if (!isPdf(file) && images.length >= MAX_IMAGES) throw new Error(`a problem can have at most ${MAX_IMAGES} images`);
  const kept = isPdf(file) ? images : [...images, pdf];
  const keptBytes = kept.reduce((sum, one) => sum + (one?.contentBase64?.length ?? 0) * 0.75, 0);
  if (keptBytes + file.size > MAX_NEW_BYTES)
    throw new Error(`with ${file.name}, the new files exceed 20 MiB; save first, or upload the problem as an archive`);
}

/** Returns a name that a package allows and that no other image has. */
export function imageName(file: File, images: StatementFile[]) {
  const [, written = "", extension] = /^(.*)\.(png|jpe?g|gif|webp|svg)$/i.exec(file.name) ?? [];
  if (!extension) throw new Error(`the file ${file.name} is not a PNG, JPEG, GIF, WebP or SVG image, or a PDF`);
  const plain = written.replace(/[^\w.-]+/g, "-").replace(/^[.-]+|-+$/g, "");
  const stem = plain.slice(0, 100) || "image";
  let name = `${stem}.${extension}`;
  for (let number = 2; images.some((image) => image.name === name); number++) name = `${stem}-${number}.${extension}`;
  return name;
}

/** Returns the label of the statement in a language, whose code a package may have made up. */
export function statementLabel(code: string) {
  try {
    return `Statement in ${new Intl.DisplayNames("en", { type: "language" }).of(code)} (Markdown)`;
  } catch {
    return `Statement in ${code} (Markdown)`;
  }
}
