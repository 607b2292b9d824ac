<!-- A problem's label, in black or white on the problem's colour. -->
<script lang="ts">
  import type { Schemas } from "../server/api";

  const { of }: { of: Schemas["ContestProblem"] } = $props();
  const digits = $derived(
    /^#?((?:[\da-f]{3}){1,2})$/i.exec(of.rgb ?? "")?.[1]?.replace(/^(.)(.)(.)$/, "$1$1$2$2$3$3") ?? "d5d9e4",
  );
  // Relative luminance as WCAG defines it; at 0.179 black and white have the same contrast.
  const channel = (at: number) => ((parseInt(digits.slice(2 * at, 2 * at + 2), 16) / 255 + 0.055) / 1.055) ** 2.4;
  const isLight = $derived(0.2126 * channel(0) + 0.7152 * channel(1) + 0.0722 * channel(2) > 0.179);
</script>

<span class="clip" style:background="#{digits}" style:color={isLight ? "#000" : "#fff"}>{of.label}</span>

<style>
  span {
    display: inline-block;
    min-width: 1.65em;
    max-width: 5em;
    padding: 0 0.3em;
    border-radius: 5px;
    box-shadow: inset 0 0 0 1px #8885;
    font-weight: 700;
    line-height: 1.65;
    text-align: center;
    vertical-align: middle;
  }
</style>
