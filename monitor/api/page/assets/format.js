// Turns values into words.

import { disconnected } from "./health.js";

export function duration(ms) {
  if (ms > 0 && ms < 100) return `${Math.ceil(ms)} ms`;
  if (ms < 120_000) return `${Number((ms / 1000).toFixed(1))} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return `${Math.round(ms / 3_600_000)} h`;
}

const clock = new Intl.DateTimeFormat("en", {
  month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23",
});

export const timestamp = (at) => clock.format(new Date(at));

export const count = (n, noun) => `${n} ${noun}${n === 1 ? "" : "s"}`;

export const joined = (...parts) => parts.filter(Boolean).join(" · ");

// A replica that hears nothing from its source cannot know that it lacks nothing.
export function lag(server) {
  if (server.lag_ms === null || (server.lag_ms === 0 && disconnected(server))) return "";
  return (server.lag_at_least ? "≥ " : "") + duration(server.lag_ms);
}

// movement names an operation or a plan.
export function movement({ kind, from, to }) {
  const name = kind.charAt(0).toUpperCase() + kind.slice(1);
  const origin = from ? ` from ${from}` : "";
  if (["pause", "resume", "maintenance", "outage"].includes(kind)) return to ? `${name} of ${to}` : name;
  if (kind === "relocate") return `Relocation of ${to} below ${from}`;
  return ["rejoin", "rebuild", "flashback", "restart"].includes(kind) ? `${name} of ${to}${origin}` : `${name}${origin} to ${to}`;
}

export const monitorName = (peer) => peer.name || `${peer.kind || "unnamed monitor"} at ${peer.host}`;

// lockHolder names the holder of a lock. An older Lockstep or a MaxScale has no name, only an account.
export function lockHolder(view, owner) {
  if (!owner) return "";
  if (owner.self) return view.monitor.name;
  const account = `${owner.user}@${owner.host.replace(/:\d+$/, "")}`;
  return owner.trusted ? owner.monitor || account : `${account} (untrusted)`;
}
