/** Reads the streamed results of verifying a problem. */
import { api, byId, unwrap, type Schemas } from "../server/api";

/** Calls `onresult` for each reference solution, and returns the summary. */
export async function verify(id: string, signal: AbortSignal, onresult: (result: Schemas["Line"]) => void) {
  const body = await unwrap(api.POST("/api/v1/problems/{id}/verify", { ...byId(id), parseAs: "stream", signal }));
  for await (const text of body ? lines(body) : []) {
    const line = JSON.parse(text) as Schemas["VerifyLine"];
    if (!("summary" in line)) onresult(line);
    else if ("code" in line) throw new Error(line.message);
    else return line;
  }
  throw new Error("the connection was lost before the verification finished");
}

/** Yields the complete lines of a stream until it ends or fails. */
async function* lines(stream: ReadableStream<Uint8Array>) {
  const [reader, decoder] = [stream.getReader(), new TextDecoder()];
  let rest = "";
  for (;;) {
    const chunk = await reader.read().catch(() => undefined);
    if (!chunk?.value) return;
    const parts = (rest + decoder.decode(chunk.value, { stream: true })).split("\n");
    rest = parts.pop() ?? "";
    yield* parts.filter(Boolean);
  }
}
