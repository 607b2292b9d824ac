<!-- In place of a page that is not there, or not for this person. -->
<script lang="ts">
  import SignInLink from "./SignInLink.svelte";
  import Title from "./Title.svelte";
  import { me } from "../state/me.svelte";

  const { why = "There is nothing at this address" }: { why?: string } = $props();
</script>

<Title of={why} />
<div class="card stack">
  <h1>{why}</h1>
  <p class="row">
    <a href="/">All contests</a>{#if !me.name}<SignInLink />{/if}
  </p>
</div>
