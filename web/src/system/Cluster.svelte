<!-- The members of a cluster, which operators can drain, resume and remove. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { count } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import type { SystemStatus } from "./attention";

  type Member = Schemas["MemberName"];

  const { cluster, changed }: { cluster: NonNullable<SystemStatus["cluster"]>; changed: () => void } = $props();
  const { members, absent } = $derived(cluster);
  const TONES: Record<string, string> = { ready: "good", up: "good", unready: "bad", silent: "bad" };
  const action = new Action();
  const target = ({ name, role }: Member) => ({ params: { path: { name }, query: { role } } });

  async function drain(member: Member) {
    const { name, role } = member;
    const isLast = !members.some((one) => one.role === role && one.name !== name && TONES[one.state] === "good");
    const effect = role === "gateway" ? "A load balancer will stop serving this page." : "Submissions will wait.";
    if (isLast && !confirm(`No other ${role} is ready. ${effect} Drain ${name}?`)) return;
    await unwrap(api.POST("/api/v1/cluster/members/{name}/drain", target(member)));
  }

  const resume = (member: Member) => unwrap(api.POST("/api/v1/cluster/members/{name}/resume", target(member)));

  async function remove({ name }: Member) {
    if (!confirm(`Remove ${name}? Do this only if the gateway is gone for good.`)) return;
    await unwrap(api.DELETE("/api/v1/cluster/gateways/{name}", { params: { path: { name } } }));
  }
</script>

{#snippet button(text: string, member: Member, work: (member: Member) => Promise<unknown>)}
  <button
    aria-label="{text} {member.role} {member.name}"
    aria-disabled={action.busy}
    onclick={() => action.run(() => work(member).then(changed))}
  >
    {text}
  </button>
{/snippet}

<section class="card stack" aria-label="Cluster">
  <h2>Cluster</h2>
  <Failure of={action} />
  <Table
    name="Gateways and judgehosts"
    heads={["Name", "Role", "Version", "State", "Lag", "Jobs", "Languages", "Actions"]}
  >
    {#each members as one (`${one.role} ${one.name} ${one.status?.instance}`)}
      <tr>
        <td>{one.name}</td>
        <td>{one.role}{one.leads ? " (leader)" : ""}</td>
        <td>{one.version}</td>
        <td><span class={["badge", TONES[one.state] ?? "warn"]}>{one.state}</span></td>
        <td>{typeof one.status?.lagMs === "number" ? `${one.status.lagMs} ms` : "–"}</td>
        {#if one.role === "judgehost"}
          <td>{one.running?.length} on {count(one.slots ?? 0, "slot")}</td>
          <td>
            <details>
              <summary>{count(one.languages?.length ?? 0, "language")}{one.testing ? ", still testing" : ""}</summary>
              <p>{one.languages?.join(", ")}</p>
            </details>
          </td>
        {:else}<td>–</td><td>–</td>{/if}
        <td>{@render button(one.drained ? "Resume" : "Drain", one, one.drained ? resume : drain)}</td>
      </tr>
    {/each}
    {#each absent as one (`${one.role} ${one.name}`)}
      <tr>
        <td>{one.name}</td><td>{one.role}</td><td>–</td>
        <td><span class={["badge", one.drained ? "warn" : "bad"]}>absent{one.drained ? ", drained" : ""}</span></td>
        <td>–</td><td>–</td><td>–</td>
        <td>
          {#if one.drained}{@render button("Resume", one, resume)}{/if}
          {#if one.role === "gateway"}{@render button("Remove", one, remove)}{/if}
        </td>
      </tr>
    {/each}
  </Table>
  <small>As seen by gateway {cluster.name}.</small>
</section>

<style>
  details p {
    max-width: 20rem;
    white-space: normal;
  }
</style>
