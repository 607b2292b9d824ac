<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import AuditLog from "../parts/AuditLog.svelte";
  import Title from "../parts/Title.svelte";
  import { api, unwrap } from "../server/api";

  const { contest, context }: TabProps = $props();

  function read(cursor?: string) {
    void context.version;
    return unwrap(api.GET("/api/v1/contests/{id}/audit", { params: { path: { id: context.id }, query: { cursor } } }));
  }
</script>

<Title of="Audit log · {contest.name}" />
<h1 class="spoken">Audit log of {contest.name}</h1>
<AuditLog {read} />
