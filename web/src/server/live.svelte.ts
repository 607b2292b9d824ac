/** The shared WebSocket, with its state for components. */
import { Connection, Scoreboard, type Follower } from "gavel-client";
import { read, type Message } from "./messages";

class Live {
  /** When the connection was lost, or undefined while it is up. */
  behind = $state<number>();
  /** The number of reconnections. */
  returns = $state(0);
  /** The server's time, to the second. */
  now = $state(Date.now());
  #skew = 0;
  #connection = new Connection(location.origin, {
    decode: read,
    onLost: () => void (this.behind ??= Date.now()),
    onAlive: (now) => {
      this.#skew = now - Date.now();
      if (this.behind) this.returns += 1;
      this.behind = undefined;
    },
  });

  constructor() {
    setInterval(() => (this.now = Date.now() + this.#skew), 1000);
    addEventListener("offline", () => this.#connection.reconnect());
    addEventListener("online", () => this.#connection.connect());
    document.addEventListener("visibilitychange", () => this.#connection.connect());
  }

  /** Follows a topic until the returned function is called. */
  follow(follower: Follower<Message>): () => void {
    return this.#connection.follow(follower);
  }

  /** Follows a scoreboard until the returned function is called. */
  scoreboard(...subscription: ConstructorParameters<typeof Scoreboard>): () => void {
    return this.follow(new Scoreboard(...subscription));
  }

  send(type: string, payload?: object): boolean {
    return this.#connection.send(type, payload);
  }
}

export const live = new Live();
