// Keeps KEPT blocks of about MIB MiB each while it creates COUNT. The input is KIND MIB KEPT COUNT.
const [kind, ...numbers] = require("fs").readFileSync(0, "utf8").split(" ");
const [mib, kept, count] = numbers.map(Number);
const create = {
  arrays: (i) => new Array(mib << 17).fill(i),
  typed: (i) => new Int32Array(mib << 18).fill(i),
  objects: (i) => {
    let list = null;
    for (let n = 0; n < (mib << 20) / 40; n++) list = { value: i, next: list };
    return list;
  },
}[kind];
const blocks = [];
for (let i = 0; i < count; i++) blocks[i % kept] = create(i);
console.log(blocks.length);
