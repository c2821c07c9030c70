// Previews a command, asks for confirmation, and sends it.

import { ACTIONS } from "./actions.js";
import { send } from "./api.js";
import { $, el, render } from "./dom.js";
import { duration, joined, movement } from "./format.js";
import { is } from "./health.js";

// turn identifies the latest request, so that a late reply cannot arm the button for another command.
let turn = 0;

export function openDialog(view, name, server) {
  const action = ACTIONS[name];
  render($("dialog-title"), `${action.label}: ${server ? `${server} in ` : ""}${view.cluster}`);
  render($("dialog-effect"), action.effect);
  $("target-label").hidden = !action.promotes;
  const replicas = view.servers.filter((s) => !is(s, "Primary"));
  $("target").replaceChildren(new Option("Best candidate", ""), ...replicas.map((s) => new Option(s.name, s.name)));
  $("target").onchange = () => preview(view.cluster, action, $("target").value);
  $("cancel").onclick = closeDialog;
  preview(view.cluster, action, server);
  $("dialog").showModal();
}

export const closeDialog = () => $("dialog").close();

async function preview(cluster, action, server) {
  const mine = ++turn;
  render($("plan"));
  if (!action.planned) return offer(cluster, action, server);
  report(el("p.muted", "Planning…"));
  try {
    const { plan } = await send(cluster, { ...action.command, server, dry_run: true });
    if (mine !== turn) return;
    render($("plan"), planView(plan));
    offer(cluster, action, plan.to); // the server that was shown, even if the planner would choose another by then
  } catch (error) {
    if (mine === turn) report(errorView(error));
  }
}

function offer(cluster, action, server) {
  render($("result"));
  render($("cancel"), "Cancel");
  render($("confirm"), action.promotes ? `${action.label} to ${server}` : action.label);
  $("confirm").hidden = false;
  $("confirm").onclick = (event) => {
    // The second half of a double click on the button that opened the dialog is no confirmation.
    if (event.detail < 2) execute(cluster, { ...action.command, server });
  };
}

async function execute(cluster, command) {
  const mine = ++turn;
  $("target-label").hidden = true;
  $("cancel").focus();
  report(el("p.muted", "Sending…"));
  const outcome = await send(cluster, command).then(
    (reply) => [
      el("p.notice.accent", reply.id ? "Started. The timeline shows the progress and the outcome." : reply.text),
      reply.warning && el("p", el("strong", "Warning: "), reply.warning),
    ],
    (error) => [errorView(error), !error.fromDaemon && el("p", "The command may have run. Check the cluster before you repeat it.")],
  );
  if (mine !== turn) return;
  report(outcome);
  if (!$("dialog").open) $("dialog").showModal(); // a refusal must not go unseen
}

function report(content) {
  $("confirm").hidden = true;
  render($("cancel"), "Close");
  render($("result"), content);
}

function planView(plan) {
  const step = (s) => el("li",
    el("strong", s.server), ` ${s.name} `,
    el("span.muted", joined(`at most ${duration(s.limit_ms)}`, s.undo && "undone on failure")),
    el("pre", s.statement));
  return [
    el("h3", movement(plan)),
    el("p.muted", plan.reason),
    plan.notes?.map((text) => el("p.notice.warn", text)),
    el("ol.steps", plan.steps?.map(step)),
    plan.then?.length && [el("h3", "Then, on each server in parallel"), el("ol.steps", plan.then.map((lane) => lane?.map(step)))],
  ];
}

function errorView(error) {
  if (!error.refusals?.length) return el("p.notice.bad", error.message);
  return error.refusals.map((r) => el("div.notice.bad",
    el("p", el("strong", "Refused: "), r.text),
    r.remedy && el("p", `Remedy: ${r.remedy}`),
    // The remedy of primary_up offers --force itself, and only if waiting cannot help.
    r.can_be_forced && r.code !== "primary_up" && el("p.muted", "To override this check, use lockstepctl with --force.")));
}
