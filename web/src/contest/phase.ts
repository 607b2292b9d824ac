export interface Timed {
  startTime: string;
  endTime: string;
}

export const phaseOf = ({ startTime, endTime }: Timed, now: number) =>
  now < Date.parse(startTime) ? "Coming" : now < Date.parse(endTime) ? "Running" : "Over";
