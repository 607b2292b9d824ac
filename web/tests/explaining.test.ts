/** The functions that explain a failure. They need no browser. */
import { expect, test } from "@playwright/test";
import { firstError } from "../src/editor/complaints";
import { nameArguments } from "../src/problem/arguments";
import { firstDifference } from "../src/submissions/difference";

test("the first error has the innermost line of the user's own file", () => {
  const node = "/box/solution.js:3\n return n.a.b;\n\nTypeError: no\n    at f (/box/solution.js:3:13)";
  for (const [output, message] of [
    [
      '  File "main.py", line 9\n    f()\n  File "main.py", line 3, in f\n    error()\n  File "/usr/lib/a.py", line 7\nKeyError: 1',
      "KeyError: 1",
    ],
    [
      'Exception in thread "main" java.lang.Error\n\tat java.base/java.lang.Integer.parseInt(Integer.java:668)\n\tat Solution.f(Solution.java:3)',
      "java.lang.Error",
    ],
    ["panic: no\n\nmain.f(...)\n\tsolution.go:3\nmain.main()\n\t/box/driver.go:75 +0x37d", "panic: no"],
    ["thread 'main' (2) panicked at /box/solution.rs:3:8:\nindex out of bounds", "index out of bounds"],
    ["In file included from driver.cpp:9:\na.hpp:1:2: warning: unused\na.hpp:3:5: error: no", "error: no"],
    ["debug\n".repeat(900) + node, "TypeError: no"],
  ] as const)
    expect(firstError(output)).toMatchObject({ line: 3, message });
  expect(firstError(node, "typescript")).toEqual({ message: "TypeError: no" });
});

test("the marked difference is one that matters", () => {
  const marked = (actual: string, expected: string, options = {}) =>
    firstDifference(actual, expected, options).map((span, at) => span && [actual, expected][at]?.slice(...span));
  expect(marked("1  2\n3", "1 2 4")).toEqual(["3", "4"]);
  expect(marked("0.50000001 7", "0.5 8")).toEqual(["7", "8"]);
  expect(marked("1 2", "1\n2")).toEqual([" ", "\n"]);
  expect(marked("1 2", "1 23 4", { isCut: true })).toEqual([]);
  expect(marked("[3,9,1]", "[1, 2, 3]", { isJson: true, isUnordered: true })).toEqual(["9", "2"]);
});

test("arguments are named without changing them", () => {
  const signature = { name: "f", parameters: ["a", "b"].map((name) => ({ name, type: "string" })) };
  expect(nameArguments('["],\\"", [9007199254740993]]', signature)).toBe('a = "],\\""\nb = [9007199254740993]');
  for (const unfit of ["[1]", "[1, [2", "text"]) expect(nameArguments(unfit, signature)).toBe(unfit);
});
