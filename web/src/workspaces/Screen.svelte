<!-- The terminal of a workspace: live while it runs, then from its recording. -->
<script lang="ts">
  import { FitAddon } from "@xterm/addon-fit";
  import type { Terminal } from "@xterm/xterm";
  import { onMount, untrack } from "svelte";
  import Failure from "../parts/Failure.svelte";
  import { api, byId, sentence, unwrap, type Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import { news } from "../state/news.svelte";
  import { pollWorkspace } from "./polling";
  import { openScreen, play, renew } from "./screen";

  /** `replays` counts the replay requests. */
  const {
    view,
    replays = 0,
    changed,
  }: {
    view: Schemas["WorkspaceView"];
    replays?: number;
    changed?: (view: Schemas["WorkspaceView"]) => void;
  } = $props();
  const workspaceId = $derived(view.id);
  const hasEnded = $derived(view.state === "ended");
  const fit = new FitAddon();
  const failure = $state({ error: "" });
  let parent: HTMLElement;
  let screen: Terminal;

  const readRecording = () =>
    unwrap(api.GET("/api/v1/workspaces/{id}/recording", { ...byId(workspaceId), parseAs: "text" }));

  function resize() {
    const size = fit.proposeDimensions();
    if (!hasEnded && size?.cols && (size.cols !== screen.cols || size.rows !== screen.rows))
      live.send("terminal_resize", { workspaceId, ...size });
  }

  onMount(() => {
    screen = openScreen(parent);
    screen.loadAddon(fit);
    // Split a long paste into chunks that fit in a message.
    screen.onData((keys) =>
      keys.match(/.{1,2000}/gsu)?.forEach((data) => live.send("terminal_input", { workspaceId, data })),
    );
    let timer: number;
    const observer = new ResizeObserver(() => {
      clearTimeout(timer);
      timer = window.setTimeout(resize, 150);
    });
    observer.observe(parent);
    return () => {
      clearTimeout(timer);
      observer.disconnect();
      screen.dispose();
    };
  });

  $effect(() => {
    if (hasEnded) return;
    let [played, isWanted] = [0, true];
    async function playNewEvents() {
      const cast = await readRecording().catch(() => "");
      if (cast && isWanted && live.isPolling) played = await play(screen, cast, false, () => true, played);
    }
    const end = live.follow(
      {
        topic: { workspaceId, binary: true },
        subscribed() {
          played = 0;
          resize();
        },
        hear({ type, payload }) {
          if (type === "workspace" && payload.id === workspaceId) changed?.(payload);
          if (!("workspaceId" in payload) || payload.workspaceId !== workspaceId) return;
          if (type === "error") news.show(sentence(payload.message), "warn");
          if (type === "build_bell" && view.jobId) news.announce(workspaceId, `${view.profile} rang the bell`, "good");
          if (type === "output" && payload.cols) renew(screen, payload.cols, payload.rows);
          if (type === "output") screen.write(payload.bytes);
        },
      },
      pollWorkspace(workspaceId, (now) => changed?.(now)),
      { every: 3000, read: playNewEvents },
    );
    return () => {
      isWanted = false;
      end();
    };
  });

  $effect(() => {
    if (!hasEnded) return;
    let isWanted = true;
    const withPauses = replays > 0;
    screen.options.disableStdin = true;
    untrack(readRecording)
      .then((cast) => (isWanted ? play(screen, cast ?? "", withPauses, () => isWanted) : undefined))
      .catch((error) => (failure.error = sentence(error)));
    return () => (isWanted = false);
  });
</script>

<div class="frame"><div bind:this={parent}></div></div>
{#if live.isPolling && !hasEnded}<small>
    Typing into this terminal needs a WebSocket, which this network does not allow.
  </small>{/if}
<Failure of={failure} />

<style>
  .frame {
    padding: 0.5rem;
    border-radius: 6px;
    background: #0d0f14;
  }
  .frame:focus-within {
    outline: 2px solid var(--accent);
  }
  .frame div {
    height: max(16rem, 45vh);
    overflow: auto;
  }
  .frame :global(.xterm-viewport) {
    overflow: hidden;
    background: none;
  }
</style>
