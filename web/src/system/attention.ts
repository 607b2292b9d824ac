/** Collects what an administrator should look at. */
import { count } from "../parts/format";
import { api, unwrap, type Schemas } from "../server/api";
import { path } from "../state/address.svelte";

export const readStatus = () => unwrap(api.GET("/api/v1/system"));
export type SystemStatus = Awaited<ReturnType<typeof readStatus>>;

export interface Concern {
  tone: "bad" | "warn";
  subject: string;
  message: string;
  href?: string;
}

export const ofContests = ({ broken, warnings }: Schemas["ContestList"]): Concern[] => [
  ...broken.map(({ file, message }): Concern => ({ tone: "bad", subject: `Contest file ${file}`, message })),
  ...warnings.map(({ contest, message }): Concern => ({
    tone: "warn",
    subject: `Contest ${contest}`,
    message,
    href: path("contests", contest, "manage", "check"),
  })),
];

export const ofProblems = ({ broken }: Schemas["Problems"]): Concern[] =>
  broken.map((one) => ({ tone: "bad", subject: `Package ${one.package}`, message: one.message }));

/** Returns the data directory of this server, and those of the other gateways. */
export function disksOf({ store, cluster }: SystemStatus) {
  const others = (cluster?.members ?? []).filter((one) => one.name !== cluster?.name);
  return [
    { name: cluster?.name ?? "This server", disk: store.disk },
    ...others.flatMap(({ name, status }) => (status?.disk ? [{ name, disk: status.disk }] : [])),
  ];
}

export function ofSystem(status: SystemStatus): Concern[] {
  const { actors, admission, cluster, pools, tasks } = status;
  const bad = (subject: string, message: string): Concern => ({ tone: "bad", subject, message });
  const breakers = [...admission.breakers, ...pools.map((pool) => [`of the pool ${pool.kind}`, pool.breaker] as const)];
  return [
    ...(admission.shedding ? [bad("Load", "the server refuses submissions because too many are waiting")] : []),
    ...breakers
      .filter(([, state]) => state !== "closed")
      .map(([name, state]) => bad(`Circuit breaker ${name}`, healthOf(state))),
    ...(cluster?.reason ? [bad("Broker", cluster.reason)] : []),
    ...(cluster?.warnings ?? []).map((warning) => bad("Cluster", warning)),
    ...(status.environmentFaults ?? []).map((fault) => bad("Environment", fault)),
    ...disksOf(status).flatMap(({ name, disk }): Concern[] =>
      disk.warning ? [{ tone: "warn", subject: cluster ? `Disk of ${name}` : "Disk", message: disk.warning }] : [],
    ),
    ...tasks
      .filter((task) => task.failing)
      .map((task) =>
        bad(`Background task ${task.name}`, `failed ${count(task.failures, "time")}; ${task.error ?? ""}`),
      ),
    ...actors
      .filter((one) => !isHealthy(one))
      .map((one): Concern => ({
        tone: "warn",
        subject: `Actor ${one.name}`,
        message: `${count(one.restarts, "restart")}; ${one.lastPanic ?? "no panic"}`,
      })),
  ];
}

export const isHealthy = (actor: Schemas["ActorStatus"]) => !actor.restarts && !actor.lastPanic;

/** Describes the state of a circuit breaker. */
export const healthOf = (state?: string) =>
  state === "closed" ? "healthy" : state === "open" ? "failing" : "recovering";
