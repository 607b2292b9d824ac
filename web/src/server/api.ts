/** The HTTP API, typed by its OpenAPI document. */
import createClient from "openapi-fetch";
import type { components, paths } from "../../generated/api";

export type Schemas = components["schemas"];

export const api = createClient<paths>();

/** What the server refused, in its own sentence. */
export class Refusal extends Error {
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message);
  }
}

/** The body of an answer; anything else is thrown as a `Refusal`, of status 0 where the server was not reached. */
export async function answer<T>(
  request: Promise<{ data?: T; error?: { message: string }; response: Response }>,
): Promise<T> {
  const { data, error, response } = await request.catch(() => {
    throw new Refusal("the server cannot be reached", 0);
  });
  if (response.ok) return data as T;
  const wait = response.headers.get("Retry-After");
  const said = error?.message ?? `the server answered ${response.status}`;
  throw new Refusal(wait ? `${said} (try again in ${wait} s)` : said, response.status);
}

/** Whether the same request may pass later. */
export const isPassing = (error: unknown) =>
  error instanceof Refusal && (error.status === 0 || error.status === 429 || error.status > 501);

export const byId = (id: string) => ({ params: { path: { id } } });

export function sentence(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text.charAt(0).toUpperCase() + text.slice(1);
}
