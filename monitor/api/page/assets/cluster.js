// The screen of one cluster: holds its state and draws its sections.

import { toolbar } from "./actions.js";
import { clusterPath, get } from "./api.js";
import { openDialog } from "./dialog.js";
import { $, el, render } from "./dom.js";
import { POLL_MS, follow, repeat, silenceLimit } from "./feed.js";
import { joined, timestamp } from "./format.js";
import { LEVELS, level } from "./health.js";
import { monitors } from "./monitors.js";
import { servers } from "./servers.js";
import { changes, timeline } from "./timeline.js";
import { topology } from "./topology.js";
import { faults, noVerdict, notes, verdict } from "./verdict.js";

const HISTORY_MS = 3000;
const MAX_OBSERVED = 100;

// lifetime is how long a view is shown as current. The margin lets the next poll arrive.
const lifetime = (view) => (view.primary ? view.valid_for_ms : silenceLimit(view)) + 1.5 * POLL_MS;

export function showCluster(name, signal) {
  let view, expiry, historyError;
  let operations = [], observed = [];
  const expanded = new Set();

  function drawVerdict(content, { label }, stale) {
    render($("verdict"), content);
    document.title = joined(label, name, "Lockstep");
    $("details").hidden = !view;
    $("details").classList.toggle("stale", stale);
  }

  function drawStale(reason) {
    clearTimeout(expiry);
    drawVerdict(noVerdict([reason, view && ` The data below is from ${timestamp(view.taken_at)}.`]), LEVELS.unknown, true);
  }

  function drawTimeline() {
    const notice = historyError && el("li.muted", `The history cannot be loaded: ${historyError.message}`);
    render($("timeline"), notice, timeline(operations, observed));
  }

  function onData(next) {
    const changed = view ? changes(view, next) : [];
    view = next;
    clearTimeout(expiry);
    expiry = setTimeout(drawStale, lifetime(view), "The last view has expired. Check lockstepd, or open another monitor's page.");
    drawVerdict(verdict(view), level(view), false);
    for (const [id, section] of Object.entries({ toolbar, faults, topology, monitors, notes })) render($(id), section(view));
    render($("servers"), servers(view, expanded));
    if (changed.length) {
      observed = [...changed, ...observed].slice(0, MAX_OBSERVED);
      drawTimeline();
    }
  }

  function onError(error) {
    drawStale(error.fromDaemon ? `${error.message}.` : "lockstepd does not respond. Check it, or open another monitor's page.");
  }

  async function loadHistory() {
    try {
      operations = (await get(`${clusterPath(name)}/operations`, signal)).operations ?? [];
      historyError = null;
    } catch (error) {
      historyError = error;
    }
    if (!signal.aborted) drawTimeline();
  }

  function onClick(event) {
    const { action, server, expand } = event.target.closest("button")?.dataset ?? {};
    if (action) openDialog(view, action, server);
    if (expand) {
      if (!expanded.delete(expand)) expanded.add(expand);
      render($("servers"), servers(view, expanded));
    }
  }

  drawVerdict(el("p.card.muted", "Loading…"), LEVELS.unknown, true);
  render($("timeline"));
  $("cluster").addEventListener("click", onClick, { signal });
  signal.addEventListener("abort", () => clearTimeout(expiry));
  follow(name, signal, { onData, onError });
  repeat(HISTORY_MS, signal, loadHistory);
}
