<script lang="ts">
  import Title from "../parts/Title.svelte";
  import type { Schemas } from "../server/api";
  import Alerts from "./Alerts.svelte";
  import type { Lines } from "./lines.svelte";
  import List from "./List.svelte";

  const { contest, lines }: { contest: Schemas["ContestView"]; lines: Lines } = $props();
</script>

<Title of="{lines.all.some((line) => !line.verdict) ? 'Judging… · ' : ''}Submissions" />
<div class="row">
  <h1>Your submissions</h1>
  <Alerts />
</div>
<List {contest} {lines} />
