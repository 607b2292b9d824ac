/** The shared WebSocket. It reconnects after any failure, and every follower then catches up. */
import { read, type Message } from "./messages";

export interface Follower {
  topic: Record<string, string | boolean>;
  hear(message: Message): void;
  /** Returns the last sequence number that the follower received. */
  since?(): number;
  /** Called each time the subscription is confirmed. No later event will be missed. */
  subscribed?(): void;
}

/** Milliseconds between pings. An interval without any message counts as a lost connection. */
const PING_INTERVAL = 5000;

class Live {
  /** When the connection was lost, or undefined while it is up. */
  behind = $state<number>();
  /** The number of reconnections. */
  returns = $state(0);
  /** The server's time, to the second. */
  now = $state(Date.now());
  #skew = 0;
  #socket?: WebSocket;
  #followers: Follower[] = [];
  /** For each pending ping, the followers that subscribed just before it. */
  #pings: Follower[][] = [];
  #silent = false;
  #failures = 0;
  #retry?: number;

  constructor() {
    this.#connect();
    setInterval(() => this.#beat(), PING_INTERVAL);
    setInterval(() => (this.now = Date.now() + this.#skew), 1000);
    addEventListener("offline", () => this.#lost());
    addEventListener("online", () => this.#connect());
    document.addEventListener("visibilitychange", () => this.#socket ?? this.#connect());
  }

  /** Follows a topic until the returned function is called. */
  follow(follower: Follower): () => void {
    this.#followers = [...this.#followers, follower];
    this.#subscribe([follower]);
    return () => {
      this.#followers = this.#followers.filter((other) => other !== follower);
      const isShared = this.#followers.some((other) => JSON.stringify(other.topic) === JSON.stringify(follower.topic));
      if (!isShared) this.send("unsubscribe", follower.topic);
    };
  }

  send(type: string, payload: object = {}): boolean {
    if (this.#socket?.readyState !== WebSocket.OPEN) return false;
    this.#socket.send(JSON.stringify({ type, payload }));
    return true;
  }

  #subscribe(followers: Follower[]) {
    for (const one of followers) this.send("subscribe", { ...one.topic, since: one.since?.() });
    if (this.send("ping")) this.#pings.push(followers);
  }

  #connect() {
    this.#drop();
    const socket = (this.#socket = new WebSocket(`${location.origin.replace("http", "ws")}/ws`));
    socket.binaryType = "arraybuffer";
    socket.onopen = () => this.#subscribe(this.#followers);
    socket.onclose = () => this.#lost();
    socket.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => {
      this.#silent = false;
      this.#hear(read(data));
    };
  }

  #hear(message: Message) {
    if (message.type === "resync") return this.#lost();
    if (message.type !== "pong") return this.#followers.forEach((one) => one.hear(message));
    this.#skew = Date.parse(message.at) - Date.now();
    this.#failures = 0;
    if (this.behind) this.returns += 1;
    this.behind = undefined;
    for (const one of this.#pings.shift() ?? []) if (this.#followers.includes(one)) one.subscribed?.();
  }

  #beat() {
    if (this.#silent) return this.#lost();
    this.#silent = this.#socket !== undefined;
    this.#subscribe([]);
  }

  #lost() {
    this.#drop();
    this.behind ??= Date.now();
    // Add jitter, so that the clients of a contest do not all reconnect simultaneously.
    const pause = Math.min(4000, 200 * 2 ** this.#failures++) * (0.5 + Math.random());
    this.#retry = window.setTimeout(() => this.#connect(), pause);
  }

  #drop() {
    clearTimeout(this.#retry);
    if (this.#socket) this.#socket.onopen = this.#socket.onclose = this.#socket.onmessage = null;
    this.#socket?.close();
    [this.#socket, this.#pings, this.#silent] = [undefined, [], false];
  }
}

export const live = new Live();
