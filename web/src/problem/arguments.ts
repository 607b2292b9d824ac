/**
 * Names the arguments of a function problem. They stay text, because parsing would round 64-bit
 * integers.
 */
import type { Schemas } from "../server/api";

export const JSON_TOKEN = /"(?:[^"\\]|\\.)*"?|[[\],]|[^\s"[\],]+/g;

/** Returns the items of a JSON list, or nothing if the text is no complete list. */
function itemsOf(json = "") {
  const items: string[] = [];
  let [depth, start] = [0, 0];
  for (const { 0: token, index } of json.matchAll(JSON_TOKEN)) {
    if (token === "[" && ++depth === 1) start = index + 1;
    else if (depth === 1 && (token === "," || token === "]")) {
      items.push(json.slice(start, index).trim());
      start = index + 1;
    }
    if (token === "]" && --depth === 0) return items.filter(Boolean);
  }
}

function named(json: string | undefined, parameters: Schemas["FunctionParameter"][] = []) {
  const values = itemsOf(json);
  return values?.length === parameters.length ? parameters.map(({ name }, at) => `${name} = ${values[at]}`) : undefined;
}

/**
 * Returns a line for each argument, or for each call to a class. Text that does not fit stays as it
 * is.
 */
export function nameArguments(json: string, signature: Schemas["FunctionSignature"]) {
  if (!signature.methods?.length) return named(json, signature.parameters)?.join("\n") ?? json;
  const callables = [signature, ...signature.methods];
  const [names, lists] = itemsOf(json)?.map((list) => itemsOf(list)) ?? [];
  const calls = names?.map((quoted, at) => {
    const called = callables.find(({ name }) => `"${name}"` === quoted);
    const values = called && named(lists?.[at], called.parameters);
    return values && `${called.name}(${values.join(", ")})`;
  });
  return calls?.every(Boolean) ? calls.join("\n") : json;
}
