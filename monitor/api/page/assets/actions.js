// The commands that the page offers, and where it offers them.

import { attrs, el, keyed } from "./dom.js";
import { monitorName } from "./format.js";
import { is } from "./health.js";

// An action with "planned" is previewed with a dry run; one with "promotes" lets the operator choose the new primary.
export const ACTIONS = {
  switchover: {
    label: "Switch over", command: { action: "switchover" }, planned: true, promotes: true,
    effect: "Makes the primary read-only and promotes a replica. Writes fail until the replica has caught up.",
  },
  failover: {
    label: "Fail over", command: { action: "failover" }, planned: true, promotes: true,
    effect: "Promotes a replica in place of a primary that is down. Transactions that no replica has received are lost.",
  },
  rejoin: {
    label: "Rejoin", command: { action: "rejoin" }, planned: true,
    effect: "Makes the server a replica of the current primary.",
  },
  ack: {
    label: "Acknowledge failover", command: { action: "ack" },
    effect: "The last failover no longer blocks the next one. If the primary is down, it can be replaced immediately.",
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

function canRejoin(view, server) {
  if (!view.primary || is(server, "Primary") || !is(server, "Running")) return false;
  if (is(server, "Maintenance") || is(server, "Rebuilding") || view.operations.joining.includes(server.name)) return false;
  return !server.source || !server.replication.every((c) => c.io_running === "Yes" && c.sql_running === "Yes");
}

// fixButton is the button that removes a blocker or fault, if a command can.
export function fixButton(view, problem) {
  const server = view.servers.find((s) => s.name === problem.server);
  switch (problem.code) {
    case "paused":
      return button("main", "resume");
    case "failover_block":
      return button("main", "ack");
    case "primary_in_maintenance":
      return server && button("main", "endMaintenance", server.name);
    case "not_joined":
    case "not_replicating":
      return server && canRejoin(view, server) && button("main", "rejoin", server.name);
    default:
      return null;
  }
}

export const failoverButton = (view) => view.operations.primary_failed && !view.operations.running && button("main", "failover");

export function serverButtons(view, server) {
  if (is(server, "Maintenance")) return button("small", "endMaintenance", server.name);
  return [
    canRejoin(view, server) && button("small", "rejoin", server.name),
    !is(server, "Primary") && button("small", "startMaintenance", server.name),
  ];
}

export function toolbar(view) {
  const holder = view.monitors.find((m) => m.primary);
  const advice = holder ? `Give commands on the primary monitor, ${monitorName(holder)}.` : "Commands need a primary monitor.";
  return [
    ["switchover", "failover", view.operations.paused ? "resume" : "pause", "ack"].map((action) => button("plain", action)),
    !view.monitor.primary && el("span.muted", `This is a secondary monitor. ${advice}`),
  ];
}
