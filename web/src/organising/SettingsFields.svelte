<!-- The fields of a contest's settings and times. -->
<script lang="ts">
  import { hasFrozen } from "../contest/phase";
  import { FEEDBACKS, hasPenalty, SCORINGS, VISIBILITIES } from "../contest/words";
  import Choice from "../parts/Choice.svelte";
  import { collate, span } from "../parts/format";
  import Input from "../parts/Input.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import { live } from "../server/live.svelte";
  import { Reading } from "../server/requests.svelte";
  import { LABELS, publicity, timeZone, type Values } from "./settings";

  let { values = $bindable(), contest }: { values: Values; contest?: Schemas["ContestView"] } = $props();
  const offered = new Reading(() => unwrap(api.GET("/api/v1/languages")));
  const languages = $derived(
    offered.value?.languages
      .filter((one) => (one.state !== "off" && one.extensions.length) || contest?.languages.includes(one.id))
      .sort((a, b) => collate(a.name, b.name)) ?? [],
  );
  const optionsOf = (all: Record<string, { name: string }>) =>
    Object.entries(all).map(([id, { name }]) => [id, name] as const);
  const ahead = $derived(Date.parse(values.startTime) - live.now);
  const distance = $derived(!values.startTime ? "" : ahead > 0 ? `, in ${span(ahead)}` : ", in the past");
  const hasBegun = $derived(contest && hasFrozen(contest));

  function allow(id: string, isAllowed: boolean) {
    values.languages = isAllowed ? [...values.languages, id] : values.languages.filter((one) => one !== id);
  }
</script>

<section class="card stack">
  <h2>Contest</h2>
  <div class="columns">
    <Input label={LABELS.name} field="name" required maxlength={200} bind:value={values.name} />
    <Input
      label={LABELS.formalName}
      field="formalName"
      hint="Optional"
      maxlength={200}
      bind:value={values.formalName}
    />
  </div>
  <label class="above">
    {LABELS.rules}
    <textarea
      rows="3"
      maxlength="8000"
      placeholder="Markdown. Shown on the overview, also before the start"
      bind:value={values.rules}></textarea>
  </label>
  <div>
    <p>
      <label class="check">
        <input type="checkbox" bind:checked={values.public} aria-describedby="publicity" />
        {LABELS.public}
      </label>
    </p>
    <p id="publicity" class={["note", values.public ? "wait" : "muted"]}>{publicity(values)}</p>
    <p>
      <label class="check">
        <input type="checkbox" bind:checked={values.openRegistration} />
        {LABELS.openRegistration}
      </label>
    </p>
  </div>
</section>
<section class="card stack">
  <h2>Times</h2>
  <div class="columns pairs">
    <Input
      label={LABELS.startTime}
      field="startTime"
      hint="{timeZone}{distance}"
      type="datetime-local"
      required
      bind:value={values.startTime}
    />
    <Input
      label={LABELS.duration}
      field="duration endTime"
      hint="Such as 5h, 90m or 2h30m"
      required
      bind:value={values.duration}
    />
    <Input
      label={LABELS.freezeDuration}
      field="freezeDuration freezeTime"
      hint={hasBegun ? "The freeze has begun, so it cannot move" : "How long before the end. Empty for no freeze."}
      disabled={hasBegun}
      bind:value={values.freezeDuration}
    />
    <Input
      label={LABELS.thawTime}
      field="thawTime"
      hint="Empty to thaw with a button"
      type="datetime-local"
      bind:value={values.thawTime}
    />
  </div>
</section>
<section class="card stack">
  <h2>Participants</h2>
  <div class="columns pairs">
    <Choice
      label={LABELS.scoreboardVisibility}
      field="scoreboardVisibility"
      hint={VISIBILITIES[values.scoreboardVisibility].text}
      options={optionsOf(VISIBILITIES)}
      bind:value={values.scoreboardVisibility}
    />
    <Input
      label={LABELS.window}
      field="window"
      hint="From its own start, such as 3h. Empty if all start together."
      bind:value={values.window}
    />
    <Input
      label={LABELS.maxTries}
      field="maxTries"
      hint="Empty for no limit"
      type="number"
      min="1"
      max="1000"
      bind:value={values.maxTries}
    />
  </div>
  <label class="check">
    <input type="checkbox" bind:checked={values.virtualParticipation} />
    {LABELS.virtualParticipation}
  </label>
</section>

<section class="card stack">
  <h2>Judging</h2>
  <div class="columns pairs">
    <Choice
      label={LABELS.scoring}
      field="scoring"
      hint={SCORINGS[values.scoring].text}
      options={optionsOf(SCORINGS)}
      bind:value={values.scoring}
    />
    <Choice
      label={LABELS.feedback}
      field="feedback"
      hint={FEEDBACKS[values.feedback].text}
      options={optionsOf(FEEDBACKS)}
      bind:value={values.feedback}
    />
  </div>
  <div class="fields">
    {#if hasPenalty(values.scoring)}
      <Input
        label={LABELS.penaltyMinutes}
        field="penaltyMinutes"
        type="number"
        min="0"
        required={Boolean(contest)}
        placeholder={values.scoring === "icpc" ? "20" : "5"}
        bind:value={values.penaltyMinutes}
      />
    {/if}
    <Input label="Gold medals" field="medals.gold" type="number" min="0" required bind:value={values.medals.gold} />
    <Input
      label="Silver medals"
      field="medals.silver"
      type="number"
      min="0"
      required
      bind:value={values.medals.silver}
    />
    <Input
      label="Bronze medals"
      field="medals.bronze"
      type="number"
      min="0"
      required
      bind:value={values.medals.bronze}
    />
  </div>
  <label class="check"><input type="checkbox" bind:checked={values.sampleOutputs} /> {LABELS.sampleOutputs}</label>
  <label class="check"><input type="checkbox" bind:checked={values.forkServer} /> {LABELS.forkServer}</label>
  <fieldset class="stack">
    <legend>{LABELS.languages}</legend>
    <div class="row">
      {#each languages as { id, name } (id)}
        <label class="check">
          <input
            type="checkbox"
            bind:checked={() => values.languages.includes(id), (isAllowed) => allow(id, isAllowed)}
          />
          {name}
        </label>
      {/each}
    </div>
    <small>If you choose none, all are allowed.</small>
  </fieldset>
</section>

<style>
  textarea {
    font: inherit;
  }
  .pairs {
    grid-template-columns: repeat(auto-fit, minmax(min(100%, max(16rem, 40%)), 1fr));
  }
</style>
