/** Follows the state of a workspace without a WebSocket. */
import { api, byId, unwrap, type Schemas } from "../server/api";
import type { Poll } from "../server/live.svelte";

/** After a failure, the next reading tries again. */
export const pollWorkspace = (id: string, show: (view: Schemas["WorkspaceView"]) => void): Poll => ({
  every: 2000,
  read: () => unwrap(api.GET("/api/v1/workspaces/{id}", byId(id))).then(show, () => {}),
});
