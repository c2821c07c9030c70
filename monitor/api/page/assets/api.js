// Sends requests to the daemon with the tab's token.

const TOKEN_KEY = "lockstep-token";
const TIMEOUT_MS = 8000; // longer than the daemon takes for any request

// auth dispatches "required" when the daemon asks for a token or rejects it.
export const auth = new EventTarget();

export const token = () => sessionStorage.getItem(TOKEN_KEY) ?? "";
export const setToken = (value) => sessionStorage.setItem(TOKEN_KEY, value);

export const clusterPath = (name) => `/v1/clusters/${encodeURIComponent(name)}`;

// Problem is an error response. fromDaemon is false if a proxy has answered instead.
class Problem extends Error {
  constructor(status, body) {
    super(body.error ?? `HTTP status ${status}`);
    this.fromDaemon = Boolean(body.code);
    this.refusals = body.refusals ?? [];
  }
}

export async function request(path, options) {
  const headers = { ...options.headers, ...(token() && { Authorization: `Bearer ${token()}` }) };
  // The default credentials mode is needed: with "omit", browsers send no client certificate.
  const response = await fetch(path, { ...options, headers, cache: "no-store" });
  if (response.ok) return response;
  if (response.status === 401) auth.dispatchEvent(new Event("required"));
  throw new Problem(response.status, await response.json().catch(() => ({})));
}

export async function get(path, signal) {
  const response = await request(path, { signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]) });
  return response.json();
}

export async function send(cluster, command) {
  const response = await request(`${clusterPath(cluster)}/commands`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(command),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return response.json();
}
