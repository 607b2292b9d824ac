<script lang="ts">
  import type { TabProps } from "../contest/tabs";
  import Choice from "../parts/Choice.svelte";
  import Table from "../parts/Table.svelte";
  import { api, unwrap, type Schemas } from "../server/api";
  import Import, { type ImportOptions } from "./Import.svelte";
  import { asBody } from "./imports";

  const { context }: TabProps = $props();
  const FIELDS: Record<Schemas["ColumnField"], string> = {
    ignore: "Ignore",
    team: "Team name",
    id: "Team id",
    name: "Person’s name",
    firstName: "First name",
    lastName: "Last name",
    personId: "Person’s id",
    login: "Login",
    password: "Password",
    role: "Role",
    organization: "Organisation",
    group: "Group",
    location: "Location",
    status: "Status",
    hidden: "Hidden",
    icpcId: "ICPC id",
    label: "Label",
    extraTime: "Extra time",
  };
  const ENCODINGS = Object.entries({
    "utf-8": "Unicode (UTF-8)",
    "windows-1252": "Western European (Windows-1252)",
    "iso-8859-15": "Western European (ISO-8859-15)",
    macintosh: "Western European (Mac)",
    "windows-1250": "Central European (Windows-1250)",
    "iso-8859-2": "Central European (ISO-8859-2)",
    "windows-1257": "Baltic (Windows-1257)",
    "windows-1251": "Cyrillic (Windows-1251)",
    "koi8-r": "Cyrillic (KOI8-R)",
    "windows-1253": "Greek (Windows-1253)",
    "windows-1254": "Turkish (Windows-1254)",
    "windows-1255": "Hebrew (Windows-1255)",
    "windows-1256": "Arabic (Windows-1256)",
    "windows-874": "Thai (Windows-874)",
    "windows-1258": "Vietnamese (Windows-1258)",
    gb18030: "Simplified Chinese (GBK, GB18030)",
    big5: "Traditional Chinese (Big5)",
    shift_jis: "Japanese (Shift JIS)",
    "euc-jp": "Japanese (EUC-JP)",
    "euc-kr": "Korean (EUC-KR)",
  });
  let encoding = $state("utf-8");
  /** Whether the previewed file has an encoding. A workbook has none. */
  let isText = $state(false);
  let sheet = $state<Schemas["SheetPreview"]>();
  /** The row that the organiser has entered. */
  let headerRow = $state<number>();
  let isAssigned = false;

  async function send(file: File, options: ImportOptions) {
    const path = { id: context.id };
    const columns = isAssigned ? sheet?.columns.map((one) => one.field).join() : undefined;
    const query = { columns, headerRow, encoding };
    isText = !/\.xlsx$/i.test(file.name);
    if (options.dryRun)
      sheet = await unwrap(
        api.POST("/api/v1/contests/{id}/import-columns", { params: { path, query }, ...asBody(file) }),
      );
    const params = { path, query: { ...query, ...options } };
    const report = await unwrap(api.POST("/api/v1/contests/{id}/import-teams", { params, ...asBody(file) }));
    // The organiser's next change needs the new `ETag`.
    if (!options.dryRun) await context.refresh();
    return report;
  }

  function onfile() {
    sheet = headerRow = undefined;
    isAssigned = isText = false;
    encoding = "utf-8";
  }
</script>

<Import title="Import teams from a spreadsheet" label="Spreadsheet" accept=".xlsx,.csv,.tsv,.txt" {send} {onfile}>
  <p>
    Choose an xlsx, CSV or TSV file with a row for each team or person. The preview shows how its columns are read, and
    lets you change that. You can repeat an import: it adds and updates teams, and removes none.
  </p>
  <pre>Team name,University,Room
Overflowing Otters,University of Kessel,2</pre>
  {#snippet fields()}
    {#if isText}
      <Choice
        label="Encoding"
        hint="Choose another one if the file is refused or its letters look wrong."
        options={ENCODINGS}
        bind:value={encoding}
      />
    {/if}
    {#if sheet}
      <Table name="Columns" heads={["Column", "Read as", "Examples"]}>
        {#each sheet.columns as column, at (at)}
          {const name = $derived(column.heading || `Column ${at + 1}`)}
          <tr class={{ muted: column.field === "ignore" }}>
            <td><bdi class="clip short">{name}</bdi></td>
            <td>
              <select aria-label="Read {name} as" bind:value={column.field} onchange={() => (isAssigned = true)}>
                {#each Object.entries(FIELDS) as [value, text] (value)}<option {value}>{text}</option>{/each}
              </select>
            </td>
            <td class="wide"><bdi>{column.examples.join(" · ")}</bdi></td>
          </tr>
        {/each}
      </Table>
      <label class="row">
        Row with the headings (0 for none)
        <input
          type="number"
          min="0"
          max="9999"
          required
          value={sheet.headerRow}
          oninput={(event) => (headerRow = event.currentTarget.valueAsNumber)}
        />
      </label>
    {/if}
  {/snippet}
</Import>
