/** The HTTP API, typed by its OpenAPI document. */
import createClient from "openapi-fetch";
import type { components, paths } from "../../generated/api";

export type Schemas = components["schemas"];

export const api = createClient<paths>();

/** A failed request, with the server's error message. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
  ) {
    super(message);
  }
}

/**
 * Returns the body of a successful response, or throws an `ApiError`. Its status is 0 if the server
 * was unreachable.
 */
export async function unwrap<T>(
  request: Promise<{ data?: T; error?: { message: string }; response: Response }>,
): Promise<T> {
  const { data, error, response } = await request.catch(() => {
    throw new ApiError("the server cannot be reached", 0);
  });
  if (response.ok) return data as T;
  const wait = response.headers.get("Retry-After");
  const message = error?.message ?? `the server returned status ${response.status}`;
  throw new ApiError(wait ? `${message} (try again in ${wait} s)` : message, response.status);
}

/** Whether the same request may succeed later. */
export const isRetryable = (error: unknown) =>
  error instanceof ApiError && (error.status === 0 || error.status === 429 || error.status > 501);

export const byId = (id: string) => ({ params: { path: { id } } });

export function sentence(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text.charAt(0).toUpperCase() + text.slice(1);
}
