/** The names of languages. They are loaded when the first one is shown. */
import { api, unwrap, type Schemas } from "../server/api";

let list = $state.raw<Schemas["LanguageView"][]>([]);
let isRequested = false;

async function load() {
  list = (await unwrap(api.GET("/api/v1/languages"))).languages;
}

/** Returns the id until the name is known. */
export function languageName(id: string) {
  if (!isRequested) load().catch(() => (isRequested = false));
  isRequested = true;
  return list.find((one) => one.id === id)?.name ?? id;
}
