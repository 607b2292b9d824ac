/** Problems that several tests use. */
export const TWO_SUM = {
  id: "two-sum",
  name: "Two Sum",
  timeLimitMs: 5000,
  statement: "Return the positions of the two numbers in `nums` that add up to `target`, the smaller one first.",
  function: {
    name: "twoSum",
    parameters: [
      { name: "nums", type: "int[]" },
      { name: "target", type: "int" },
    ],
    returns: "int[]",
  },
  testcases: [
    { args: [[2, 7, 11, 15], 9], expected: [0, 1], sample: true },
    { args: [[3, 2, 4], 7], expected: [0, 2], sample: true },
    { args: [[1, 3, 3], 6], expected: [1, 2] },
  ],
};

export const DOUBLE = {
  id: "double",
  name: "Double",
  timeLimitMs: 5000,
  statement: "Read $n$ and print $2n$.\n\n1. (20 points) $n < 10$\n2. (30 points) $n < 0$\n3. (50 points) $n > 100$",
  groups: [
    { name: "small", points: 20 },
    { name: "negative", points: 30 },
    { name: "large", points: 50 },
  ],
  testcases: [
    { input: "21\n", output: "42\n", sample: true },
    { input: "2\n", output: "4\n", group: "small" },
    { input: "-3\n", output: "-6\n", group: "negative" },
    { input: "500\n", output: "1000\n", group: "large" },
  ],
};
