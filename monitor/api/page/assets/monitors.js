// Lists the monitors of a cluster.

import { el } from "./dom.js";
import { duration, joined, monitorName } from "./format.js";

// A secondary lacks the majority by design. That is a problem only if no other monitor has it.
function election({ monitor: { majority, role, reason, settles_in_ms: settles }, monitors: all }) {
  const holder = all.find((m) => m.primary && !m.self);
  if (role === "secondary" && holder) return el("p.muted", `Follows the primary monitor, ${monitorName(holder)}`);
  const votes = `Holds ${majority.held} of ${majority.total} votes, needs ${majority.needed} (${majority.mode})`;
  return el("p.muted", joined(
    majority.total && votes, role === "settling" && `settles in ${duration(settles)}`, role === "secondary" && reason));
}

export function monitors(view) {
  return view.monitors.map((m) => el("li",
    el("p",
      el("strong", monitorName(m)), " ",
      m.primary ? el("span.pill.accent", "Primary monitor") : el("span.pill.idle", m.passive ? "Passive" : "Secondary")),
    el("p.muted", joined(
      m.self ? "Serves this page" : m.host, m.version, m.announced && `auto_failover ${m.auto_failover ? "on" : "off"}`)),
    m.self && election(view),
    m.self && (view.ports ?? []).map((p) => el("p.muted", joined(
      `${p.port === "write" ? "Write" : "Read"} port ${p.address}`, `${p.connections} connections`, p.waiting && `${p.waiting} waiting`)))));
}
