/** Makes a browser remember Basic credentials, as it did after the login box of older versions. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { Server } from "./server";

/** Serves a Basic challenge at the address of a server that has not started, until `visit` ends. */
export async function withBasicChallenge(server: Server, visit: () => Promise<void>) {
  const older = createServer((request, response) => {
    if (request.url === "/login" && !request.headers.authorization) {
      response.statusCode = 401;
      response.setHeader("WWW-Authenticate", 'Basic realm="gavel", charset="UTF-8"');
    }
    response.setHeader("Content-Type", "text/html").end("An older version");
  });
  await once(older.listen(server.port, "127.0.0.1"), "listening");
  try {
    await visit();
  } finally {
    older.close().closeAllConnections();
    await once(older, "close");
  }
}

/** Runs in the page, and answers that challenge. */
export function answerChallenge({ name, password }: { name: string; password: string }) {
  return new Promise<void>((resolve) => {
    const request = new XMLHttpRequest();
    request.open("GET", "/login", true, name, password);
    request.onloadend = () => resolve();
    request.send();
  });
}
