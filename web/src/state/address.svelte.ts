/** The current URL and client-side navigation. */
import { tick } from "svelte";
import { SvelteURL } from "svelte/reactivity";

export const address = new SvelteURL(location.href);

/** Builds a URL path from unescaped segments. */
export const path = (...parts: string[]) => `/${parts.map(encodeURIComponent).join("/")}`;

export const current = (href: string) => (address.pathname === href ? "page" : undefined);

export async function go(href: string) {
  const before = location.pathname;
  history.pushState(null, "", href);
  address.href = location.href;
  if (before === location.pathname) return;
  await tick();
  document.querySelector("main")?.focus({ preventScroll: true });
  scrollTo(0, 0);
}

addEventListener("popstate", () => (address.href = location.href));
addEventListener("click", (event) => {
  const link = event.target instanceof Element ? event.target.closest("a") : null;
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  if (link.origin !== location.origin || link.hash || /^\/(api|assets)\//.test(link.pathname)) return;
  event.preventDefault();
  void go(link.href);
});
