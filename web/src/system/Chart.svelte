<!-- A metric with a chart of its last two minutes. -->
<script lang="ts">
  const { name, values }: { name: string; values: number[] } = $props();
  const top = $derived(Math.max(1, ...values));
  const points = $derived(
    [values[0] ?? 0, ...values]
      .map((value, at) => `${(60 * at) / Math.max(1, values.length)},${19 - (18 * value) / top}`)
      .join(" "),
  );
</script>

<div class="card">
  <small>{name}</small>
  <p>{+(values.at(-1) ?? 0).toFixed(1)}</p>
  <svg
    viewBox="0 0 60 20"
    preserveAspectRatio="none"
    role="img"
    aria-label="{name}, recent maximum {Math.round(Math.max(0, ...values))}"
  >
    <polyline {points} />
  </svg>
</div>

<style>
  p {
    font-size: 1.6rem;
    font-weight: 700;
    line-height: 1.2;
  }
  svg {
    display: block;
    width: 100%;
    height: 2.2rem;
  }
  polyline {
    fill: none;
    stroke: var(--accent);
    stroke-width: 2;
    vector-effect: non-scaling-stroke;
  }
</style>
