<!-- All submissions of a contest. Judge errors and waiting submissions come first, however old. -->
<script lang="ts">
  import Letter from "../contest/Letter.svelte";
  import { minuteOf } from "../contest/phase";
  import TeamField from "../contest/TeamField.svelte";
  import Failure from "../parts/Failure.svelte";
  import { count, millis, moment, VERDICTS } from "../parts/format";
  import Table from "../parts/Table.svelte";
  import Title from "../parts/Title.svelte";
  import Verdict from "../parts/Verdict.svelte";
  import type { Schemas } from "../server/api";
  import { languageName } from "../state/languages.svelte";
  import { Lines } from "../submissions/lines.svelte";
  import type { JuryContext } from "./jury.svelte";
  import Strip from "./Strip.svelte";
  import { percent, shortNumber } from "./words";

  type Line = Schemas["SubmissionLine"];

  const { jury }: { jury: JuryContext } = $props();
  const { context, filter } = $derived(jury);
  const HEADS = ["Number", "Minute", "Team", "Problem", "Language", "Verdict", "Slowest run", "Testcases"];
  const given = $derived({ ...Object.fromEntries(Object.entries(filter).filter(([, it]) => it)), contest: context.id });
  const hasSolvedFilter = $derived(jury.solved !== undefined);
  const newest = new Lines(() => ({ ...given, solved: jury.solved }));
  const lists = [
    ...[{ verdict: "JE" }, { status: "queued" as const }, { status: "judging" as const }].map(
      (urgent) => new Lines(() => (filter.verdict || hasSolvedFilter ? undefined : { ...given, ...urgent })),
    ),
    newest,
  ];
  const isError = (line: Line) => line.verdict === "JE" && !line.cancelled && !line.ignored;
  const urgency = (line: Line) => (isError(line) ? 2 : Number(!line.verdict));
  const lines = $derived.by(() => {
    const all = [...lists.flatMap((list) => list.all.filter(urgency)), ...newest.all];
    return Object.values(Object.fromEntries(all.map((line) => [line.id, line]))).sort(
      (a, b) => urgency(b) - urgency(a) || b.receivedAt.localeCompare(a.receivedAt),
    );
  });
  const waiting = $derived(lines.filter((line) => !line.verdict).length);
  const errors = $derived(lines.filter(isError).length);
  const isFiltered = $derived(hasSolvedFilter || Object.values(filter).some(Boolean));

  function showOnly(isSolved: string) {
    // The context is shared state, which outlives this list.
    Object.assign(jury, { solved: isSolved ? isSolved === "true" : undefined });
  }
</script>

<Title of="{waiting ? `${waiting} waiting · ` : ''}Jury" />
<div class="row">
  <h1>All submissions</h1>
  {#if errors}<span class="badge bad">{count(errors, "judge error")}{lists[0]?.hasMore ? " or more" : ""}</span>{/if}
  {#if waiting}<span class="badge wait">{waiting}{lists[1]?.hasMore ? " or more" : ""} waiting</span>{/if}
  <div class="row push filters">
    <TeamField {context} label="Filter by team" empty="All teams" isBare bind:value={filter.team} />
    {#each ["problem", "language", "verdict"] as const as key (key)}
      <select aria-label="Filter by {key}" bind:value={filter[key]}>
        <option value="">All {key}s</option>
        {#each key === "verdict" ? Object.entries(VERDICTS) : jury.options(key) as [value, text] (value)}
          <option {value}>{text}</option>
        {/each}
      </select>
    {/each}
    <select aria-label="Filter by result" bind:value={() => `${jury.solved ?? ""}`, showOnly}>
      <option value="">All results</option>
      <option value="true">Solved</option>
      <option value="false">Not solved</option>
    </select>
    {#if jury.mayChange && isFiltered && !hasSolvedFilter}<a class="button" href={jury.path("rejudgings", filter)}>
        Rejudge these…
      </a>{/if}
  </div>
</div>
<Failure of={lists.find((list) => list.error) ?? newest} />
<div class="card stack">
  {#if lines.length}
    <Table name="Submissions" heads={HEADS}>
      {#each lines as line (line.id)}
        <tr class={{ error: isError(line), waiting: !line.verdict }}>
          <td class="number"><a href={jury.path("", { id: line.id })}><code>{shortNumber(line.id)}</code></a></td>
          <td class="minute" title={moment(line.receivedAt)}>
            {minuteOf(context.view, line.receivedAt, context.teams.get(line.team ?? ""))}
          </td>
          <td class="team"><bdi class="clip">{context.teamName(line.team ?? "")}</bdi></td>
          <td class="problem">
            <div><Letter of={jury.letter(line.problem)} /><bdi class="clip">{jury.problemName(line.problem)}</bdi></div>
          </td>
          <td class="language">{languageName(line.language)}</td>
          <td class="verdict">
            <Verdict of={line} />
            {#if !line.verdict && jury.paused.includes(line.problem)}<small>paused</small>{/if}
          </td>
          <td class="slowest">
            {#if line.cpuMs && line.timeLimitMs}
              {millis(line.cpuMs)} <small>{percent(line.cpuMs, line.timeLimitMs)}</small>
            {/if}
          </td>
          <td class="strip">
            {#if line.testcaseVerdicts}<Strip verdicts={line.testcaseVerdicts} total={line.testcaseCount ?? 0} />{/if}
          </td>
        </tr>
      {/each}
    </Table>
    {#if lists.some((list) => list.hasMore)}
      <button onclick={() => lists.forEach((list) => list.hasMore && list.more())}>Show older</button>
    {/if}
  {:else}
    <p class="muted">{!newest.isRead ? "Loading…" : isFiltered ? "No submission matches." : "No submissions yet."}</p>
  {/if}
</div>

<style>
  .filters :global(select) {
    max-width: 10.5rem;
  }
  tr {
    position: relative;
  }
  tr:hover {
    background: var(--sunken);
  }
  .error {
    box-shadow: inset 3px 0 var(--bad);
  }
  .waiting {
    box-shadow: inset 3px 0 var(--wait);
  }
  /* The whole row is the link. */
  td a::after {
    position: absolute;
    inset: 0;
    content: "";
  }
  .team bdi {
    max-width: 16vw;
    font-weight: 600;
  }
  .problem div {
    display: flex;
    align-items: center;
    gap: 0.5rem;
    max-width: 14vw;
  }
  .strip {
    width: 22%;
  }
  /* On a phone, a submission takes three short lines. */
  @media (max-width: 700px) {
    .filters {
      display: grid;
      flex-basis: 100%;
      grid-template-columns: 1fr 1fr;
    }
    .filters :global(select) {
      max-width: none;
    }
    .card :global(thead),
    .problem bdi,
    .strip:empty {
      display: none;
    }
    .card :global(tbody tr:first-child) {
      border-top: 0;
    }
    tr {
      display: grid;
      grid-template: "problem team team verdict verdict" "problem number minute language slowest" ". strip strip strip strip";
      grid-template-columns: auto auto minmax(0, 1fr) minmax(0, auto) auto;
      align-items: center;
      padding: 0.4rem 0 0.4rem 0.2rem;
    }
    td {
      padding: 0.1rem 0.25rem;
      overflow: hidden;
      text-overflow: ellipsis;
    }
    .team bdi,
    .problem div {
      max-width: 100%;
    }
    .minute::before {
      content: "min ";
    }
    .number {
      grid-area: number;
    }
    .minute {
      grid-area: minute;
    }
    .team {
      grid-area: team;
    }
    .problem {
      grid-area: problem;
    }
    .language {
      grid-area: language;
      text-align: end;
    }
    .verdict {
      display: grid;
      grid-area: verdict;
      justify-items: end;
    }
    .slowest {
      grid-area: slowest;
      text-align: end;
    }
    .strip {
      grid-area: strip;
      width: auto;
    }
  }
</style>
