// The server table: a row for each server, with details on request.

import { serverButtons } from "./actions.js";
import { attrs, el, keyed, pairs } from "./dom.js";
import { duration, joined, lag, lockHolder } from "./format.js";
import { labelTone, shownLabels } from "./health.js";

function state(view, server) {
  const all = shownLabels(view, server);
  const notable = all.filter((label) => label !== "Running");
  const shown = [...(notable.length ? notable : all), ...(view.operations.joining.includes(server.name) ? ["Rejoining"] : [])];
  return shown.length ? shown.map((label) => [el(`span.pill.${labelTone(label)}`, label), " "]) : "Not probed";
}

// position shows the end of a GTID set, and only the start of each MySQL UUID: the numbers are what differs between servers.
function position(gtids) {
  const short = gtids.replaceAll(/\b([0-9a-f]{4})[0-9a-f-]{32}:/g, "$1…:");
  return attrs(el("code.clipped", el("bdi", short)), { title: gtids });
}

function details(view, s) {
  const onOff = (on) => (on ? "on" : "off");
  const { rejected, rebuilding } = view.operations;
  const rebuild = rebuilding?.find((r) => r.server === s.name);
  return pairs([
    ["Address", joined(s.address, s.site)],
    ["Version", joined(s.flavor, s.version)],
    ["Last response", joined(s.probe_age_ms < 0 ? "never" : `${duration(s.probe_age_ms)} ago`, s.detail)],
    ["GTID position", s.gtid_current_pos],
    ["Binary log position", s.gtid_binlog_pos],
    ["Semi-sync", s.semi_sync && `${onOff(s.semi_sync.primary)} as primary, ${onOff(s.semi_sync.replica)} as replica`],
    ["Promotion", joined(s.promotion, Object.hasOwn(rejected ?? {}, s.name) && rejected[s.name])],
    ["Votes", String(s.votes)],
    ["Server lock", lockHolder(view, s.lock_owner)],
    ["Primary lock", lockHolder(view, s.primary_lock_owner)],
    ["Rebuild", rebuild && joined(`from ${rebuild.donor}`, rebuild.phase, rebuild.percent && `${Math.round(rebuild.percent)}%`)],
    ...s.replication.map((c) => [`Replication ${c.connection_name}`,
      joined(`from ${c.source}`, `I/O ${c.io_running}`, `SQL ${c.sql_running}`, c.io_error, c.sql_error)]),
  ]);
}

// expanded holds the names of the servers whose details are shown. Narrow screens hide the "wide" columns.
export function servers(view, expanded) {
  const toggle = (s) => attrs(el("button.toggle", s.name), {
    type: "button", "data-expand": s.name, "aria-expanded": expanded.has(s.name),
  });
  const columns = [
    ["Server", "name", toggle],
    ["State", "state", (s) => state(view, s)],
    ["Lag", "number", lag],
    ["Connections", "wide.number", (s) => s.connections > 0 && String(s.connections)],
    ["Source", "wide", (s) => s.source],
    ["Address", "wide", (s) => s.address],
    ["Version", "wide", (s) => s.version.split("-")[0]],
    ["GTID position", "wide", (s) => s.gtid_current_pos && position(s.gtid_current_pos)],
    ["Lock holder", "wide", (s) => lockHolder(view, s.lock_owner)],
    ["Actions", "wide.buttons", (s) => serverButtons(view, s)],
  ];
  const more = (s) => attrs(el("td", details(view, s), el("div.row.narrow", serverButtons(view, s))), { colspan: columns.length });
  return [
    el("thead", el("tr", columns.map(([title, style]) => attrs(el(`th.${style}`, title), { scope: "col" })))),
    view.servers.map((s) => keyed(s.name, el("tbody",
      el("tr", columns.map(([, style, value]) => el(`td.${style}`, value(s) || el("span.muted", "–")))),
      expanded.has(s.name) && el("tr.more", more(s))))),
  ];
}
