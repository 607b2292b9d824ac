<?php
// Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
[$kind, $mib, $kept, $count] = fscanf(STDIN, "%s %d %d %d");
$blocks = [];
for ($i = 0; $i < $count; $i++) {
    $block = array_fill(0, $kind == "arrays" ? $mib << 16 : $mib << 13, $i);
    for ($n = 0; $kind == "objects" && $n < $mib << 13; $n++) $block[$n] = [$i, $n];
    $blocks[$i % $kept] = $block;
}
echo count($blocks), "\n";
