/** The entry point for Node.js, which has no WebSocket of its own before version 22. */
import { createRequire } from "node:module";
import { Connection } from "./connection.js";

function load(): typeof Connection.WebSocket {
  try {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- A CommonJS bundle has no `import.meta`.
    return require("ws");
  } catch {
    return createRequire(import.meta.url)("ws");
  }
}

// It is loaded on first use, so that a bundle without the package still makes requests.
Connection.WebSocket ??= new Proxy(Object, { construct: (_, [url]) => new (load())(url) as object });

export * from "./index.js";
