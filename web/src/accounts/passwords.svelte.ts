/** New passwords. They are shown only once, so leaving the page asks until they are saved. */
import { confirmLeaving } from "../state/address.svelte";

export interface Slip {
  login: string;
  password?: string | null;
  teamName?: string | null;
  organization?: string | null;
  groups?: string[];
  location?: string | null;
}

/** Follows `contests/src/csv_writer.rs`. A spreadsheet would run a formula at the start, or after a semicolon. */
function cell(text?: string | null) {
  const line = (text ?? "").replace(/[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu, " ");
  const escaped = line.replace(/(^|;)(?="*[=+\-@])/g, "$1'");
  return `"${escaped.replaceAll('"', '""')}"`;
}

export class Passwords {
  slips = $state.raw<Slip[]>([]);
  /** Whether they were printed or downloaded. */
  isSaved = $state(true);
  error = $state("");

  constructor() {
    confirmLeaving(() => !this.isSaved, "The new passwords cannot be shown again. Leave this page?");
  }

  /** Adds the accounts that have a new password. */
  add(accounts: Slip[]) {
    const added = accounts.filter((one) => one.password);
    if (!added.length) return;
    const logins = Object.fromEntries(added.map((one) => [one.login, true]));
    this.slips = [...added, ...this.slips.filter((one) => logins[one.login] !== true)];
    [this.isSaved, this.error] = [false, ""];
  }

  clear() {
    [this.slips, this.isSaved] = [[], true];
  }

  csv() {
    const rows = this.slips.map((one) => [one.teamName, one.organization, one.location, one.login, one.password]);
    const lines = [["Team name", "Organization", "Location", "Login", "Password"], ...rows].map((row) =>
      row.map(cell).join(),
    );
    return `\ufeff${lines.join("\r\n")}\r\n`;
  }
}
