export interface Timed {
  startTime: string;
  endTime: string;
}

export const phaseOf = ({ startTime, endTime }: Timed, now: number) =>
  now < Date.parse(startTime) ? "Upcoming" : now < Date.parse(endTime) ? "Running" : "Finished";
