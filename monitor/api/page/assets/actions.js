// The commands that the page offers, and where it offers them.

import { attrs, el, keyed } from "./dom.js";
import { monitorName } from "./format.js";
import { diagnoses, is } from "./health.js";

// An action with "planned" is previewed with a dry run; one with "promotes" lets the operator choose the new primary.
export const ACTIONS = {
  switchover: {
    label: "Switch over", command: { action: "switchover" }, planned: true, promotes: true,
    effect: "Makes the primary read-only and promotes a replica. Writes fail until the replica has caught up.",
  },
  failover: {
    label: "Fail over", command: { action: "failover" }, planned: true, promotes: true,
    effect: "Promotes a replica in place of a primary that is down. Without lossless semi-sync, commits that no replica has received are lost.",
  },
  rejoin: {
    label: "Rejoin", command: { action: "rejoin" }, planned: true,
    effect: "Makes the server a replica of the current primary.",
  },
  ack: {
    label: "Acknowledge failover", command: { action: "ack" },
    effect: "The last failover no longer blocks the next one. If the primary is down, a failover starts immediately.",
  },
  acceptLastMonitor: {
    label: "Acknowledge lost monitors", command: { action: "ack" },
    effect: "Ends this warning until a second monitor has run again. If a failover has not been acknowledged, only that is acknowledged.",
  },
  pause: {
    label: "Pause automation", command: { action: "pause" },
    effect: "Stops automatic operations on all monitors. A failed primary is not replaced until you resume them.",
  },
  resume: {
    label: "Resume automation", command: { action: "resume" },
    effect: "Allows automatic operations on all monitors. If the primary is down, it can be replaced immediately.",
  },
  startMaintenance: {
    label: "Start maintenance", command: { action: "maintenance", value: "on" },
    effect: "Lockstep does not route to, promote or change the server until you end the maintenance.",
  },
  endMaintenance: {
    label: "End maintenance", command: { action: "maintenance", value: "off" },
    effect: "Lockstep can route to, promote and change the server again.",
  },
};

function button(style, action, server = "") {
  const { label } = ACTIONS[action];
  return keyed(`${action} ${server}`, attrs(el(`button.${style}`, label), {
    type: "button", "data-action": action, "data-server": server, "aria-haspopup": "dialog",
    "aria-label": server ? `${label}: ${server}` : label,
  }));
}

// Only a primary monitor that has settled accepts commands.
const accepts = (view) => view.monitor.role === "primary";

function canRejoin(view, server) {
  if (!view.primary || is(server, "Primary") || is(server, "Witness") || !is(server, "Running")) return false;
  if (is(server, "Maintenance") || is(server, "Rebuilding") || view.operations.joining.includes(server.name)) return false;
  return !server.source || !server.replication.every((c) => c.io_running === "Yes" && c.sql_running === "Yes");
}

// fix is the action that removes a blocker or fault, with its server, if a command can.
function fix(view, problem) {
  const server = view.servers.find((s) => s.name === problem.server);
  switch (problem.code) {
    case "paused":
      return ["resume"];
    case "failover_block":
    case "max_failovers":
      return ["ack"];
    case "last_monitor": // the same command would end the block, or clear the other faults
      return !view.operations.blocked && !view.faults.some((f) => ["undone_elsewhere", "tables_unchecked"].includes(f.code)) &&
        ["acceptLastMonitor"];
    case "primary_in_maintenance":
      return server && ["endMaintenance", server.name];
    case "not_joined":
    case "not_replicating":
      return server && canRejoin(view, server) && ["rejoin", server.name];
    default:
      return null;
  }
}

export function fixButton(view, problem) {
  const action = accepts(view) && fix(view, problem);
  return action && button(view.outage ? "plain" : "main", ...action);
}

// outageButtons are the ways to end an outage. Only the first is highlighted.
export function outageButtons(view, cause) {
  if (!accepts(view) || view.operations.running) return null;
  const lost = view.operations.primary_failed || (!view.primary && view.servers.some((s) => is(s, "Down")));
  const actions = [fix(view, cause), lost && ["failover"]].filter(Boolean);
  return actions.map((action, i) => button(i ? "plain" : "main", ...action));
}

export function serverButtons(view, server) {
  if (!accepts(view)) return null;
  if (is(server, "Maintenance")) return button("small", "endMaintenance", server.name);
  return [
    canRejoin(view, server) && button("small", "rejoin", server.name),
    !is(server, "Primary") && button("small", "startMaintenance", server.name),
  ];
}

export function toolbar(view) {
  if (view.monitor.role === "settling") return el("span.muted", "This monitor has just won the majority, and accepts commands once it has settled.");
  if (!accepts(view)) {
    const holder = view.monitors.find((m) => m.primary);
    // Monitors do not announce their HTTP addresses, so there is no link.
    const host = holder?.name && holder.host ? ` (connects from ${holder.host})` : "";
    const advice = holder ? `Give commands on the primary monitor, ${monitorName(holder)}${host}.` : "Commands need a primary monitor.";
    return el("span.muted", `This is a secondary monitor. ${advice}`);
  }
  const { paused, running, primary_failed: failed } = view.operations;
  // A primary that is read-only after a restart is not published, and a switchover can end that.
  const movable = !running && !failed && (view.primary || view.faults.some((f) => f.code === "read_only_primary"));
  const resumeIsOffered = diagnoses(view).some((d) => d.code === "paused");
  return [
    movable && view.servers.some((s) => is(s, "Replica") && !is(s, "Maintenance")) && button("plain", "switchover"),
    !resumeIsOffered && button("plain", paused ? "resume" : "pause"),
  ];
}
