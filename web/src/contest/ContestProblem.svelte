<!-- The problem of a contest that has the label in the address. -->
<script lang="ts">
  import Absent from "../parts/Absent.svelte";
  import Failure from "../parts/Failure.svelte";
  import Problem from "../problem/Problem.svelte";
  import { me } from "../state/me.svelte";
  import type { TabProps } from "./tabs";

  const { contest, context, part }: TabProps = $props();
  const problem = $derived(contest.problems.find((one) => one.label === part)?.id);
  const id = $derived(problem && (contest.problemIds[problem] ?? problem));
</script>

{#if problem && id && context.mayRead(problem)}{#key id}<Problem {id} entry={{ context, problem, label: part }} />{/key}
{:else if problem && context.problems.value}<Absent why="{context.whyClosed} this problem" />
{:else if problem}<Failure of={context.problems} />
{:else if contest.phase === "before" && !context.isStaff}<Absent why="The problems open when the contest starts" />
{:else if !contest.seesProblems && !me.name}<Absent why="Sign in to see the problems" />
{:else if !contest.seesProblems}<Absent why="The problems open when your clock starts" />
{:else}<Absent />{/if}
