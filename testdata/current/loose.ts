// TypeScript 6 made the strict checks its default.
const twice = (number) => 2 * number;
let answer: number = null;
answer = twice(21);
console.log(answer);
