/** Requests with idempotency keys and retries, their errors, and paging. */
import type { ErrorBody } from "./types.js";

/** A failed request. Its status is 0 if no response arrived. */
export class ApiError extends Error {
  override name = "ApiError";
  code?: ErrorBody["code"];
  /** The invalid field: a JSON pointer into the body, or the name of a parameter. */
  field?: string;
  requestId?: string;
  /** The seconds after which the request may succeed. */
  retryAfter?: number;

  constructor(
    message: string,
    readonly status: number,
    options?: { cause?: unknown },
  ) {
    super(message, options);
  }

  /** Describes an error response. That of a proxy has no `body`. */
  static of(response: Response, body?: Partial<ErrorBody>): ApiError {
    const error = new ApiError(body?.message ?? `the server returned status ${response.status}`, response.status);
    [error.code, error.field, error.requestId] = [body?.code, body?.field ?? undefined, body?.requestId];
    const wait = response.headers.get("Retry-After") ?? "";
    const seconds = /^[\d.]+$/.test(wait) ? Number(wait) : (Date.parse(wait) - Date.now()) / 1000;
    if (seconds >= 0) error.retryAfter = seconds;
    return error;
  }

  static unreachable(cause: unknown): ApiError {
    return new ApiError("the server cannot be reached", 0, { cause });
  }
}

/** Whether the same request may succeed later. */
export const isRetryable = (error: unknown) =>
  error instanceof ApiError && ([0, 408, 429].includes(error.status) || error.status > 501);

/** Milliseconds to wait after this many failures. The jitter keeps clients from retrying together. */
export const backoff = (failures: number) => Math.min(4000, 200 * 2 ** failures) * (0.5 + Math.random());

export interface TransportOptions {
  /** For how long a request is retried. With 0 it is sent once, as it is. The default is two minutes. */
  retryMs?: number;
  /** When an attempt is given up for the next. The default is one minute. */
  timeoutMs?: number;
}

/** An internal error rarely goes away, so it is not retried for the whole time. */
const RETRIES_OF_500 = 2;

export class Transport {
  constructor(private readonly options: TransportOptions = {}) {}

  /** Like the global `fetch`, with retries. All attempts of a write have the same idempotency key. */
  readonly fetch = async (request: Request): Promise<Response> => {
    const { retryMs = 120_000 } = this.options;
    if (retryMs === 0) {
      const sent = this.options.timeoutMs ? this.#attempt(request, await request.blob()) : fetch(request);
      return sent.catch((cause) => Promise.reject(failure(request, cause)));
    }
    if (!["GET", "HEAD"].includes(request.method) && !request.headers.has("Idempotency-Key")) {
      request.headers.set("Idempotency-Key", crypto.getRandomValues(new Uint32Array(4)).join("-"));
    }
    const [deadline, body] = [Date.now() + retryMs, await request.blob()];
    for (let failures = 0; ; failures++) {
      const result = await this.#attempt(request, body).catch((cause) => failure(request, cause));
      const error = result instanceof ApiError ? result : ApiError.of(result);
      const pause = (error.retryAfter ?? 0) * 1000 + backoff(error.retryAfter ? 0 : failures);
      const mayRetry = isRetryable(error) || (error.status === 500 && failures < RETRIES_OF_500);
      if (mayRetry && Date.now() + pause < deadline) await sleep(pause, request.signal);
      else if (result instanceof ApiError) throw result;
      else return result;
    }
  };

  async #attempt({ url, method, headers, credentials, signal }: Request, body: Blob): Promise<Response> {
    signal.throwIfAborted();
    const attempt = new AbortController();
    const abort = () => attempt.abort();
    const timer = setTimeout(abort, this.options.timeoutMs ?? 60_000);
    signal.addEventListener("abort", abort);
    try {
      const init = { method, headers, credentials, body: body.size ? body : null, signal: attempt.signal };
      const response = await fetch(url, init);
      // The connection can also break within the body.
      const content = await response.arrayBuffer();
      return new Response(content.byteLength ? content : null, response);
    } finally {
      clearTimeout(timer);
      signal.removeEventListener("abort", abort);
    }
  }
}

/** Reads the pages of a list, starting at `cursor`. */
export async function* pages<Page extends { nextCursor?: string | null }>(
  read: (cursor?: string) => Promise<Page>,
  cursor?: string,
): AsyncGenerator<Page> {
  do {
    const page = await read(cursor);
    yield page;
    cursor = page.nextCursor ?? undefined;
  } while (cursor);
}

/** Waits, or ends early if the signal is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener("abort", end);
  });
}

function failure(request: Request, cause: unknown): ApiError {
  request.signal.throwIfAborted();
  return ApiError.unreachable(cause);
}
