/** The current URL and client-side navigation. */
import { onMount, tick } from "svelte";
import { SvelteURL } from "svelte/reactivity";

export const address = new SvelteURL(location.href);

/** Builds a URL path from unescaped segments. */
export const path = (...parts: string[]) => `/${parts.map(encodeURIComponent).join("/")}`;

export const current = (href: string) => (address.pathname === href ? "page" : undefined);

let inputChecks: { isUnsaved: () => boolean; question: string }[] = [];
const unsavedInput = () => inputChecks.find((check) => check.isUnsaved());

/** Asks before the user leaves the page, as long as the calling component has unsaved input. */
export function confirmLeaving(
  isUnsaved: () => boolean,
  question = "Leave this page and discard your unsaved changes?",
) {
  onMount(() => {
    inputChecks.push({ isUnsaved, question });
    return () => (inputChecks = inputChecks.filter((check) => check.isUnsaved !== isUnsaved));
  });
}

/** Asks if there is unsaved input. */
export function mayLeave() {
  const unsaved = unsavedInput();
  return !unsaved || confirm(unsaved.question);
}

const mayOpen = (href: string) => new SvelteURL(href, address).pathname === address.pathname || mayLeave();

export async function go(href: string, { discardInput = false } = {}) {
  if (!discardInput && !mayOpen(href)) return;
  const before = location.pathname;
  history.pushState(null, "", href);
  address.href = location.href;
  if (before === location.pathname) return;
  await tick();
  document.querySelector("main")?.focus({ preventScroll: true });
  scrollTo(0, 0);
}

addEventListener("beforeunload", (event) => unsavedInput() && event.preventDefault());
addEventListener("popstate", () => {
  if (mayOpen(location.href)) address.href = location.href;
  else history.pushState(null, "", address.href);
});
addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  if (!link || link.download || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  if (link.origin !== location.origin || link.hash || /^\/(api|assets)\//.test(link.pathname)) return;
  event.preventDefault();
  void go(link.href);
});
