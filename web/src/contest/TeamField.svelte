<!-- Chooses a team of a contest. -->
<script lang="ts">
  import Picker from "../parts/Picker.svelte";
  import type { ContestContext } from "./context.svelte";

  interface Props {
    context: ContestContext;
    label: string;
    value: string;
    /** The text for no team. */
    empty?: string;
    /** Further options that are no teams. */
    others?: [string, string][];
    /** Whether the label is hidden. */
    isBare?: boolean;
  }

  let { context, label, value = $bindable(), empty = "Choose a team", others = [], isBare = false }: Props = $props();
  const id = $props.id();

  async function read(query: { search?: string; limit: number }) {
    const page = await context.teams.list(query);
    return { ...page, items: page.items.map(({ id, name }) => [id, name] as const) };
  }
</script>

{#snippet picker(id?: string)}
  <Picker
    {id}
    {label}
    noun="a team"
    {read}
    fixed={[["", empty], ...others]}
    textOf={(team) => context.teamName(team)}
    bind:value
  />
{/snippet}

{#if isBare}{@render picker()}{:else}<div class="field"><label for={id}>{label}</label>{@render picker(id)}</div>{/if}
