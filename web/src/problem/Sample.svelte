<script lang="ts">
  import Pair from "../parts/Pair.svelte";
  import Text from "../parts/Text.svelte";
  import type { Schemas } from "../server/api";
  import { nameArguments } from "./arguments";

  const {
    sample,
    number,
    signature,
  }: { sample: Schemas["Sample"]; number: number; signature?: Schemas["FunctionSignature"] | null } = $props();
  const parts = $derived([
    [`Sample input ${number}`, sample.input],
    [`Sample output ${number}`, sample.output],
    [`Sample interaction ${number}: you read <, and write >`, sample.interaction],
  ] as const);
</script>

<div lang="en" dir="ltr">
  <Pair>
    {#each parts as [name, text], at (name)}{#if text != null}<Text
          {name}
          text={signature && at === 0 ? nameArguments(text, signature) : text}
          original={text}
          cut={sample.truncated}
        />{/if}{/each}
  </Pair>
</div>

<style>
  div {
    clear: both;
    margin: 0.75rem 0;
  }
</style>
