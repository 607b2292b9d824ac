<script lang="ts">
  import Absent from "../parts/Absent.svelte";
  import Title from "../parts/Title.svelte";
  import { me } from "../state/me.svelte";
  import Access from "./Access.svelte";
  import Status from "./Status.svelte";
</script>

{#if me.may("admin")}
  <Title of="System" />
  <h1>System</h1>
  {#if me.isOperator}<Status />{/if}
  {#if me.isOpen}<p class="note wait">
      To use API keys and tenants, create the first account: <code>gavel admin init</code>
    </p>{:else}<Access />{/if}
{:else}<Absent why="This page is for administrators" />{/if}
