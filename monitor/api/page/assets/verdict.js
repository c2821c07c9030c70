// Shows whether a failover would succeed, what prevents it, and what to do.

import { fixButton, outageButtons } from "./actions.js";
import { attrs, el, keyed, pairs } from "./dom.js";
import { duration, joined, movement } from "./format.js";
import { LEVELS, diagnoses, level, successor } from "./health.js";

function banner({ tone, sign, headline }, text, action, ...body) {
  return el(`div.verdict.${tone}`,
    el("div.banner",
      attrs(el("span.sign", sign), { "aria-hidden": "true" }),
      el("div.grow", attrs(el("h2", headline), { "aria-live": "polite" }), el("p", text)),
      action),
    body);
}

export const noVerdict = (reason) => banner({ ...LEVELS.unknown, headline: "No current information" }, reason);

const problems = (list) => list.length && el("ul.list", list.map((p) => el("li",
  el("p", p.text, " ", p.code && el("code.muted", p.code)),
  p.remedy && el("p.muted", "Remedy: ", p.remedy))));

// The cause of an outage has its buttons in the banner.
function explained(view) {
  const list = diagnoses(view);
  return list.length && el("ul.list.problems", list.map((d, i) => keyed(`${d.code} ${d.server}`, el("li",
    pairs([
      ["What happened", [el("strong", d.happened), " ", el("code.muted", d.code)]],
      ["What it means", d.means],
      ["What to do", [d.action, d.command && el("code.command", d.command), !(view.outage && i === 0) && fixButton(view, d)]],
    ])))));
}

// everything includes what only follows from the diagnoses.
function everything(view) {
  const all = new Map([...view.readiness.blockers, ...view.faults].map((p) => [p.text, p]));
  return all.size && el("details.everything", el("summary.muted", "All blockers and faults"), problems([...all.values()]));
}

export function summary(view) {
  const { running } = view.operations;
  if (view.outage) return diagnoses(view)[0].happened;
  if (view.standby) return `${view.standby.server} replicates from ${view.standby.source}. No server takes writes until you promote one.`;
  if (running) return joined(movement(running), running.step, running.detail);
  if (!view.primary) return diagnoses(view)[0].happened; // a switchover that another monitor has not reported yet
  switch (level(view)) {
    case LEVELS.notReady:
      return `${view.primary.name} takes writes. If it fails now, the cluster may be left without a writable and complete primary.`;
    case LEVELS.unknown:
      return "This monitor cannot verify that an automatic failover would succeed.";
    default:
      return `If ${view.primary.name} fails now, ${view.readiness.successor} is promoted automatically.`;
  }
}

export function verdict(view) {
  const r = view.readiness;
  const aside = (text) => el("span.muted", ` ${text}`);
  const effect = view.outage?.unconfirmed ? "This monitor offers no primary. Other monitors may." : "Applications cannot write.";
  const lead = view.outage ? effect : summary(view);
  return banner(level(view), lead, view.outage && outageButtons(view, diagnoses(view)[0]), explained(view), pairs([
    ["Primary", view.primary ? [view.primary.name, aside(view.primary.address)] : "None"],
    ["Successor", successor(view)],
    ["Not shown", view.report?.reason],
    ["Expected outage", r.ready && [duration(r.crash_outage_ms), aside(`(${duration(r.hang_outage_ms)} if it freezes)`)]],
    ["A failover can lose", r.ready && r.loss_detail],
    ["A power failure can lose", !view.outage && r.power_loss_detail],
    ...(r.sites ?? []).map((l) => [`If site ${l.site || "(none)"} is lost`, !view.outage && [l.text, l.remedy && aside(`(${l.remedy})`)]]),
  ]), everything(view));
}

export function faults(view) {
  const list = problems(view.readiness.power_risks ?? []);
  return list && [el("h2", "Warnings"), list];
}

export function notes(view) {
  const list = [...(view.readiness.advice ?? []), ...view.notes];
  return list.length && [el("h2", "Notes"), el("ul.list.muted", list.map((text) => el("li", text)))];
}
