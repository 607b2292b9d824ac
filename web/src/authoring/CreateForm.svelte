<!-- The form for a new problem. -->
<script lang="ts">
  import { absoluteId } from "../problem/ids";
  import { api, type Schemas } from "../server/api";
  import { Action } from "../server/requests.svelte";
  import { confirmLeaving } from "../state/address.svelte";
  import { me } from "../state/me.svelte";
  import ComparisonFields from "./ComparisonFields.svelte";
  import FormFailure from "./FormFailure.svelte";
  import GroupFields from "./GroupFields.svelte";
  import IdField from "./IdField.svelte";
  import { FollowedImport, RESPOND_ASYNC } from "./imports.svelte";
  import LimitFields from "./LimitFields.svelte";
  import { claimId, remember, save } from "./managed.svelte";
  import OpenImport from "./OpenImport.svelte";
  import { changedFields, hasChanges, settingsOf, type Settings } from "./settings";
  import SignatureFields from "./SignatureFields.svelte";
  import SolutionFields from "./SolutionFields.svelte";
  import StatementFields from "./StatementFields.svelte";
  import TestcaseFields from "./TestcaseFields.svelte";
  import { bodiesOf, filled, located, newTestcase } from "./testcases";
  import VisibilityField from "./VisibilityField.svelte";

  const { onsaved }: { onsaved: (problem: Schemas["UploadedView"]) => Promise<void> } = $props();
  const initial = (): Settings => ({ ...settingsOf(), comparison: "tokens" });
  const creating = new Action();
  const trying = new FollowedImport();
  let testcases = $state([newTestcase(true), newTestcase(false)]);
  let id = $state("");
  let prefix = $state("");
  let visibility = $state<Schemas["ProblemVisibility"]>("private");
  let settings = $state(initial());

  confirmLeaving(() => filled(testcases).length > 0 || hasChanges(settings, initial()));

  async function create() {
    const claim = await claimId(absoluteId(prefix + id.trim(), me.identity?.tenant));
    if (claim === "declined") return;
    const body = {
      ...changedFields(settings),
      id: prefix + id.trim(),
      testcases: bodiesOf(testcases, settings.groups),
      visibility: claim === "new" ? visibility : undefined,
    };
    const saved = await save(api.POST("/api/v1/problems", { params: { header: RESPOND_ASYNC }, body })).catch((error) =>
      Promise.reject(located(error, testcases, settings.groups)),
    );
    const version = await trying.stored(saved);
    if (version) await onsaved(remember(version));
  }
</script>

<form class="stack" aria-label="Problem form" onsubmit={(event) => creating.run(create, event)}>
  <div class="card stack">
    <IdField bind:value={id} bind:prefix />
    <VisibilityField bind:value={visibility} />
    <LimitFields bind:settings />
    <StatementFields bind:settings rows={10} />
    <ComparisonFields bind:settings isFunction={Boolean(settings.signature)} />
  </div>
  <SignatureFields bind:signature={settings.signature} />
  <GroupFields bind:groups={settings.groups} />
  <TestcaseFields bind:testcases {settings} />
  <SolutionFields bind:solutions={settings.solutions} />
  <FormFailure of={creating} />
  <OpenImport of={trying} />
  <p><button class="primary" aria-disabled={creating.busy}>{creating.busy ? "Creating…" : "Create problem"}</button></p>
</form>
