// Keeps data current: from the event stream where possible, otherwise by polling.

import { clusterPath, get, request } from "./api.js";
import { $, el, render } from "./dom.js";

export const POLL_MS = 1000;
const STREAM_RETRY_MS = 5000;

// silenceLimit is how long a working stream can go without an event.
export const silenceLimit = (view) => 2 * view.monitor.timing.interval_ms + 3000;

const showLink = (tone, text) => render($("link"), el(`span.dot.${tone}`, text));

export async function repeat(ms, signal, task) {
  while (!signal.aborted) {
    await task().catch(reportError);
    await new Promise((resolve) => setTimeout(resolve, ms));
  }
}

// poll fetches a path repeatedly, except while paused() is true.
export function poll(path, ms, signal, { onData, onError, paused = () => false }) {
  const wanted = () => !signal.aborted && !paused();
  const deliver = (tone, text, handler) => (result) => {
    if (!wanted()) return;
    showLink(tone, text);
    handler(result);
  };
  showLink("idle", "Connecting");
  repeat(ms, signal, async () => {
    if (!wanted()) return;
    await get(path, signal).then(deliver("good", "Polling", onData), deliver("bad", "Not connected", onError));
  });
}

// follow delivers the views of a cluster until the signal aborts.
export function follow(cluster, signal, { onData, onError }) {
  let streaming = false;
  poll(clusterPath(cluster), POLL_MS, signal, { onData, onError, paused: () => streaming });
  repeat(STREAM_RETRY_MS, signal, async () => {
    // Browsers allow six connections to a host, so streams of background tabs would block the visible one.
    if (document.hidden) return;
    try {
      for await (const view of stream(cluster, signal)) {
        if (document.hidden || signal.aborted) break;
        streaming = true;
        showLink("good", "Live");
        onData(view);
      }
    } catch {
      // Polling takes over, and reports the error if it fails too.
    }
    streaming = false;
  });
}

// stream reads server-sent events with fetch, because EventSource cannot send a token.
async function* stream(cluster, signal) {
  const connection = new AbortController();
  let watchdog = setTimeout(() => connection.abort(), STREAM_RETRY_MS);
  try {
    const response = await request(`${clusterPath(cluster)}/events`, { signal: AbortSignal.any([signal, connection.signal]) });
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let partial = "";
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = (partial + chunk.value).split("\n");
      partial = lines.pop();
      for (const line of lines.filter((l) => l.startsWith("data: "))) {
        const view = JSON.parse(line.slice("data: ".length));
        clearTimeout(watchdog);
        watchdog = setTimeout(() => connection.abort(), silenceLimit(view));
        yield view;
      }
    }
  } finally {
    clearTimeout(watchdog);
    connection.abort();
  }
}
