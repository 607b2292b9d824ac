<!-- The server's status. It is polled, because gauges have no events. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { bytes, millis, span } from "../parts/format";
  import Pair from "../parts/Pair.svelte";
  import Table from "../parts/Table.svelte";
  import { api, unwrap } from "../server/api";
  import { Reading } from "../server/requests.svelte";
  import Chart from "./Chart.svelte";

  const read = () => unwrap(api.GET("/api/v1/system"));
  let past = $state.raw<Awaited<ReturnType<typeof read>>[]>([]);
  const status = new Reading(async () => {
    const now = await read();
    past = [...past.slice(-59), now];
    return now;
  }, 2000);
</script>

{#snippet table(name: string, heads: string[], rows: unknown[][])}
  {#if rows.length}<section class="card stack">
      <h2>{name}</h2>
      <Table {name} {heads}>
        {#each rows as row, at (at)}<tr>
            {#each row as value, at (at)}<td>{value}</td>{/each}
          </tr>{/each}
      </Table>
    </section>{/if}
{/snippet}

<Failure of={status} />
{#if status.value}
  {const { version, uptimeMs, store, draining, admission, cluster, pools, queue, running, actors } = $derived(
    status.value,
  )}
  <p class="row">
    <span class={["badge", draining || admission.shedding ? "warn" : "good"]}>
      {draining ? "Stopping" : admission.shedding ? "Shedding load" : "Serving"}
    </span>
    <small>
      Version {version} · up {span(uptimeMs)} · store {bytes(store.bytesOnDisk)}{cluster
        ? ` · broker ${cluster.broker}`
        : ""}
    </small>
  </p>
  <Pair>
    <Chart name="Awaiting a verdict" values={past.map((one) => one.admission.outstanding)} />
    <Chart name="Verdicts per second" values={past.map((one) => one.admission.drainPerSecond ?? 0)} />
    <Chart name="Busy slots" values={past.map((one) => one.pools.reduce((sum, pool) => sum + pool.busy, 0))} />
    <Chart name="Connections" values={past.map((one) => one.sessions)} />
  </Pair>
  <div class="halves">
    <div class="stack">
      {@render table(
        "Pools",
        ["Pool", "Sandbox backend", "Busy", "Spares", "Memory", "Breaker"],
        pools.map((one) => [
          one.kind,
          one.wall,
          `${one.busy} of ${one.slots}`,
          one.spares,
          bytes(one.memoryUsedBytes),
          one.breaker,
        ]),
      )}
      {@render table("Queue", ["High", "Normal", "Low"], [[queue.high, queue.normal, queue.low]])}
      {@render table("Circuit breakers", ["Name", "State"], admission.breakers)}
      {@render table(
        "Gateways and judgehosts",
        ["Name", "Role", "Slots", "Silent for", "State"],
        cluster?.members.map((one) => [
          one.name,
          one.role,
          one.slots,
          millis(one.silentMs),
          one.unfit ?? (one.draining ? "stopping" : "up"),
        ]) ?? [],
      )}
      {@render table(
        "Judging now",
        ["Problem", "Language", "Pool", "Attempt"],
        running.map((one) => [one.problem || "a run", one.language, one.pool, one.attempt]),
      )}
    </div>
    {@render table(
      "Actors",
      ["Name", "Alive", "Restarts", "Last panic"],
      actors.map((one) => [one.name, one.alive, one.restarts, one.lastPanic ?? "–"]),
    )}
  </div>
{/if}
