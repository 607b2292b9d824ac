<script lang="ts">
  import { address } from "../state/address.svelte";

  const { text = "Sign in" }: { text?: string } = $props();
  const here = $derived(address.pathname + address.search + address.hash);
</script>

<a class="clip short" href={address.pathname === "/sign-in" ? here : `/sign-in?next=${encodeURIComponent(here)}`}>
  {text}
</a>
