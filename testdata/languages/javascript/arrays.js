// Reads COUNT and MIB, keeps COUNT arrays of MIB MiB each, and prints COUNT.
const [count, mib] = require("fs").readFileSync(0, "utf8").split(" ").map(Number);
const arrays = Array.from({ length: count }, () => new Float64Array(mib * 2 ** 17).fill(1));
console.log(arrays.reduce((sum, array) => sum + array[mib], 0));
