/** The entry point for Node.js, which has no WebSocket of its own before version 22. */
import { createRequire } from "node:module";
import { Connection } from "./connection.js";

Connection.WebSocket ??= createRequire(import.meta.url)("ws");

export * from "./index.js";
