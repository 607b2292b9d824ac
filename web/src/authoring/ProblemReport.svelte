<!-- Shows what the import of an archive found. -->
<script lang="ts">
  import type { Schemas } from "../server/api";

  const { report, open = false }: { report: Schemas["ProblemReport"]; open?: boolean } = $props();
  const KINDS = { tests: "a test", settings: "settings", checker: "a checker", part: "a part of the problem" };
  const limits = (values: number[], divisor: number, unit: string) =>
    values.map((value) => `${value / divisor} ${unit}`).join(", ") || "not set";
  const omitted = $derived(report.unusedCount - report.unused.length);
</script>

<details {open} aria-label="Import report">
  <summary>Import report</summary>
  <ul>
    <li>Format: {report.format}, {report.scored ? "scored" : "pass-fail"}</li>
    <li>Testcases: {report.testcases} (samples: {report.samples})</li>
    <li>Time: {limits(report.timeLimitsMs, 1000, "s")}</li>
    <li>Memory: {limits(report.memoryLimitsBytes, 2 ** 20, "MiB")}</li>
    <li>Comparison: {report.comparisons.join(", ")}</li>
    {#if report.joinedFolders.length}<li>Joined folders: {report.joinedFolders.join(", ")}</li>{/if}
    {#if report.missingTools.length}<li><strong>Not installed:</strong> {report.missingTools.join(", ")}</li>{/if}
  </ul>
  {#if report.unusedCount}
    <details open={report.unusedCount <= 10}>
      <summary>Not used: {report.unusedCount}</summary>
      <ul>
        {#each report.unused as { path, key, looksLike }, at (at)}
          <li>
            <bdi>{key ? `The key ${key} of ${path}` : path}</bdi>
            {#if looksLike}<span class="badge warn">looks like {KINDS[looksLike]}</span>{/if}
          </li>
        {/each}
        {#if omitted}<li>and {omitted} more</li>{/if}
      </ul>
    </details>
  {/if}
</details>

<style>
  li {
    overflow-wrap: anywhere;
  }
</style>
