/** The entry point for `require` in Node.js, which has no WebSocket of its own before version 22. */
import { Connection } from "./connection.js";

// eslint-disable-next-line @typescript-eslint/no-require-imports -- This file runs only as CommonJS.
Connection.WebSocket ??= require("ws");

export * from "./index.js";
