/** Uses the installed package against a mock. `clients/consumers` builds this in several ways. */
import { deepStrictEqual, rejects } from "node:assert";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { ApiError, Connection, Gavel } from "gavel-client";

async function main() {
  const server = createServer(({ url, headers }, response) => {
    if (!url?.includes("silent")) response.end(JSON.stringify({ seen: `${url} ${headers["x-gavel-user"]}` }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const gavel = new Gavel(url);
  const { seen } = await gavel.request<{ seen: string }>("GET", "a", undefined, { user: null, query: { b: null } });
  deepStrictEqual(seen, "/api/v1/a undefined");
  deepStrictEqual((await gavel.verdictPages(null).next()).value.seen, "/api/v1/verdicts undefined");
  await rejects(gavel.wait("silent", { signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
  await rejects(new Gavel(url, undefined, { retryMs: 0, timeoutMs: 50 }).wait("silent"), ApiError);
  const connection = new Connection(url);
  (await once(server, "upgrade"))[1].destroy();
  connection.close();
  server.close().closeAllConnections();
}

export const done = main();
