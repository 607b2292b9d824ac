/** Shows the server's refusal of a form at the field that it names, in the form's words. */
import { ApiError } from "../server/api";

interface Field {
  /** The id of the control. */
  id: string;
  label: string;
  /** The fields of the request that the control sets, such as `groups[1].name`. */
  paths: string[];
  show(text: string): void;
}

const fields = new Set<Field>();

export function register(field: Field) {
  fields.add(field);
  return () => void fields.delete(field);
}

const fieldsOf = (form: HTMLFormElement) => [...fields].filter(({ id }) => form.contains(document.getElementById(id)));

export const clearFields = (form: HTMLFormElement) => fieldsOf(form).forEach((field) => field.show(""));

/** Splits a message such as `function: parameters[0].name: is reserved` at the end of the path. */
function parse({ message, field = "" }: ApiError) {
  const text = message.replace(/^not \w+: /, "").replace(/^function: /, "function.");
  const [, path = "", reason = ""] = /^(?:the )?([\w.[\]]+):? (.*)/s.exec(text) ?? [];
  const pointed = field
    .replace(/\/(\d+)/g, "[$1]")
    .replaceAll("/", ".")
    .slice(1);
  return [
    { path, reason },
    { path: pointed, reason: text },
  ];
}

/** Returns false if the form has no field for the error. */
export function showAtField(form: HTMLFormElement, error: unknown) {
  if (!(error instanceof ApiError) || ![400, 422].includes(error.status)) return false;
  const all = fieldsOf(form);
  const find = (path: string) => all.find(({ paths }) => paths.includes(path));
  for (const { path, reason } of parse(error)) {
    const field = find(path) ?? find(path.replace(/\[\d+\]$/, ""));
    if (!field) continue;
    const words = reason.replace(/(?<!["`])\b[a-z]+[A-Z]\w+/g, (name) => find(name)?.label ?? name);
    field.show(`${field.label}${/^(must|is|has|cannot|can) /.test(words) ? "" : ":"} ${words}`);
    const control = document.getElementById(field.id);
    control?.focus({ preventScroll: true });
    control?.scrollIntoView({ block: "center" });
    return true;
  }
  return false;
}
