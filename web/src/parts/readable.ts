/** The server's messages are for programs too, so they have times in UTC and whole ids. */

/** A time in quotes repeats the user's input. */
const SERVER_TIME = /(?<!["'`])\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/g;
const SUBMISSION_BY = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{6}([\da-f]{6}) by /g;

/** Shows the times and the submissions in a message as the pages show them. */
export const readable = (message: string) =>
  message
    .replace(SERVER_TIME, (time) => new Date(time).toLocaleString([], { dateStyle: "medium", timeStyle: "short" }))
    .replace(SUBMISSION_BY, "submission $1 by ");
