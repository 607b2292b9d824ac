/** Reads pages of contests and teams. The web UI never asks for all teams of a contest. */
import type { paths } from "../../generated/api";
import { api, HEADERS, unwrap } from "../server/api";

export type ContestQuery = paths["/api/v1/contests"]["get"]["parameters"]["query"];
export type TeamQuery = paths["/api/v1/contests/{id}/teams"]["get"]["parameters"]["query"];

export const SUMMARY = { summary: true };
export const UNFINISHED = "before,running,frozen";

export const requestContest = (id: string) =>
  api.GET("/api/v1/contests/{id}", { params: { path: { id }, query: SUMMARY } });

/** Returns the `ETag` of a contest with all its teams, without downloading them. */
export const readWholeTag = async (id: string) =>
  (await fetch(`/api/v1/contests/${encodeURIComponent(id)}`, { method: "HEAD", headers: HEADERS })).headers.get("ETag");

export async function listContests(query: ContestQuery) {
  const page = await unwrap(api.GET("/api/v1/contests", { params: { query: { ...SUMMARY, ...query } } }));
  return { ...page, items: page.contests };
}

export async function listTeams(id: string, query: TeamQuery) {
  const { teams, nextCursor } = await unwrap(
    api.GET("/api/v1/contests/{id}/teams", { params: { path: { id }, query } }),
  );
  return { items: teams, nextCursor };
}
