<!--
  The server's objection to a field. It stays until the field changes or the form is sent again.
-->
<script lang="ts">
  import { on } from "svelte/events";
  import { register } from "./fields";

  /** `id` is that of the control. `field` has its paths in the request, separated by spaces. */
  const { id, label, field }: { id: string; label: string; field?: string } = $props();
  let text = $state("");

  $effect(() =>
    field ? register({ id, label, paths: field.split(" "), show: (shown) => (text = shown) }) : undefined,
  );
  $effect(() => {
    const control = text && document.getElementById(id);
    if (!control) return;
    control.setAttribute("aria-invalid", "true");
    control.setAttribute("aria-errormessage", `${id}-error`);
    const off = on(control, "input", () => (text = ""));
    return () => {
      off();
      for (const name of ["aria-invalid", "aria-errormessage"]) control.removeAttribute(name);
    };
  });
</script>

{#if text}<small id="{id}-error" role="alert">{text}</small>{/if}

<style>
  small {
    display: block;
    color: var(--bad);
    font-weight: 600;
    white-space: normal;
  }
</style>
