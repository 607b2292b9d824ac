<!-- A form that starts a race, and the list of earlier races. -->
<script lang="ts">
  import Failure from "../parts/Failure.svelte";
  import { moment } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { Action, Reading } from "../server/requests.svelte";
  import { go, path } from "../state/address.svelte";

  const { offered }: { offered: Schemas["Profiles"] } = $props();
  const races = new Reading(() => unwrap(api.GET("/api/jobs")), 5000);
  const starting = new Action();
  let repositoryUrl = $state("");
  let contenders = $derived(offered.contenders);

  async function start() {
    const { jobId } = await unwrap(api.POST("/api/jobs", { body: { repositoryUrl, contenders } }));
    await go(path("jobs", jobId));
  }
</script>

<Title of="Races" />
<h1>Races</h1>
<div class="halves">
  <form class="card stack" onsubmit={(event) => starting.run(start, event)}>
    <p class="muted">
      Builders get the same commit and the same limits. The winner is the first to ring the terminal bell among those
      that succeed.
    </p>
    <label class="above">
      Repository <input required placeholder="https://…" spellcheck="false" bind:value={repositoryUrl} />
    </label>
    <div role="group" aria-label="Contenders">
      {#each offered.profiles.filter((one) => one.races) as { name, description, unavailable } (name)}
        <p class="row">
          <label>
            <input type="checkbox" value={name} disabled={Boolean(unavailable)} bind:group={contenders} /> <b>{name}</b>
          </label><small>{unavailable ?? description}</small>
        </p>
      {/each}
    </div>
    <Failure of={starting} />
    <p><button class="primary" aria-disabled={starting.busy}>Start the race</button></p>
  </form>
  {#if races.value?.jobs.length}
    <div class="card">
      <Table name="Races" heads={["Started", "Repository", "Result"]}>
        {#each races.value.jobs as job (job.id)}<tr>
            <td><a href={path("jobs", job.id)}>{moment(job.createdAt)}</a></td><td>
              <span class="clip short" title={job.repositoryUrl}>{job.repositoryUrl.split("/").findLast(Boolean)}</span>
            </td><td>{job.winner ? `${job.winner} wins` : job.status}</td>
          </tr>{/each}
      </Table>
    </div>
  {/if}
</div>
<Failure of={races} />
