<!-- The rows of an import that would give a team or an account to somebody else, and their confirmation. -->
<script lang="ts">
  import Table from "../parts/Table.svelte";
  import type { Schemas } from "../server/api";

  let { takeovers, samePeople = $bindable() }: { takeovers: Schemas["Takeover"][]; samePeople: boolean } = $props();
</script>

<p class="note bad" role="alert">
  These rows would get the account, the work and the extra time of somebody else. If they are other people, give them
  ids and logins of their own, or import them into a contest without these teams.
</p>
<Table name="Other people" heads={["Row", "Would get", "Belongs to", "Would go to"]}>
  {#each takeovers as { place, subject, from, to } (place)}
    <tr>
      <td>{place.replace(/^row /, "")}</td>
      <td>{subject}</td>
      <td><bdi>{from}</bdi></td>
      <td><bdi>{to}</bdi></td>
    </tr>
  {/each}
</Table>
<label class="check"><input type="checkbox" bind:checked={samePeople} /> These are the same people</label>

<style>
  /* Both names must be visible on a phone. */
  bdi {
    white-space: normal;
  }
</style>
