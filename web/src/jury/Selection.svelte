<!-- Describes which submissions a rejudging has selected. -->
<script lang="ts">
  import { moment, VERDICTS } from "../parts/format";
  import type { Schemas } from "../server/api";
  import { languageName } from "../state/languages.svelte";
  import type { JuryContext } from "./jury.svelte";
  import { shortNumber } from "./words";

  const { jury, of }: { jury: JuryContext; of: Schemas["RejudgingSelection"] } = $props();
  const together = (one?: string | null, many?: string[] | null) => [...(one ? [one] : []), ...(many ?? [])];
  const named = $derived(together(of.submission, of.submissions));
  const parts = $derived(
    [
      named.length > 1 ? `${named.length} chosen submissions` : named[0] && `Submission ${shortNumber(named[0])}`,
      of.problem && `Problem ${jury.letter(of.problem).label}`,
      of.team && jury.context.teamName(of.team),
      of.language && languageName(of.language),
      together(of.verdict, of.verdicts)
        .map((code) => VERDICTS[code] ?? code)
        .join(" or "),
      of.judgehost && `judged by ${of.judgehost}`,
      of.from && `from ${moment(of.from)}`,
      of.until && `before ${moment(of.until)}`,
      of.version && `with version ${of.version.slice(0, 12)}`,
    ].filter(Boolean),
  );
</script>

{#each parts as part, at (at)}{at ? " · " : ""}<bdi>{part}</bdi>{:else}The whole contest{/each}
