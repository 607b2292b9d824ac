<!-- A lazily loaded page. -->
<script lang="ts" generics="Props extends Record<string, unknown>">
  import type { Component } from "svelte";

  const { page, props }: { page: () => Promise<{ default: Component<Props> }>; props: Props } = $props();
</script>

{#await page() then { default: Page }}<Page {...props} />{:catch}
  <p class="note bad" role="alert">
    This page could not be loaded. <button onclick={() => location.reload()}>Reload</button>
  </p>
{/await}
