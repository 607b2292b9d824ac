<!-- Shown when a page does not exist or the user may not see it. -->
<script lang="ts">
  import SignInLink from "./SignInLink.svelte";
  import Title from "./Title.svelte";
  import { me } from "../state/me.svelte";

  const props: { why?: string } = $props();
  const why = $derived(me.hasExpired ? "Sign in again to see this page" : (props.why ?? "Page not found"));
</script>

<Title of={why} />
<div class="card stack">
  <h1>{why}</h1>
  <p class="row">
    <a href="/">All contests</a>{#if !me.name}<SignInLink />{/if}
  </p>
</div>
