// Chooses the screen: "#NAME" is a cluster, "#/" the overview.

import { auth, setToken, token } from "./assets/api.js";
import { showCluster } from "./assets/cluster.js";
import { closeDialog } from "./assets/dialog.js";
import { $, render } from "./assets/dom.js";
import { showOverview } from "./assets/overview.js";

let screen = new AbortController();

// enter shows a screen and returns a signal that aborts when it is left.
function enter(id, title) {
  screen.abort();
  screen = new AbortController();
  closeDialog();
  for (const other of ["login", "overview", "cluster"]) $(other).hidden = other !== id;
  $("back").hidden = id !== "cluster";
  $("sign-out").hidden = !token();
  document.title = "Lockstep";
  render($("title"), title);
  render($("link"));
  return screen.signal;
}

function route() {
  const name = new URLSearchParams(`name=${location.hash.slice(1)}`).get("name"); // decodes without throwing
  if (name === "" || name === "/") showOverview(enter("overview", "Clusters"));
  else showCluster(name, enter("cluster", name));
  $("title").focus();
}

function showLogin(reason) {
  setToken("");
  enter("login", "");
  render($("login-why"), reason);
  $("token").focus();
}

auth.addEventListener("required", () => showLogin(token() ? "The token was rejected." : "This daemon requires a token."));
$("login").addEventListener("submit", (event) => {
  event.preventDefault();
  setToken($("token").value.trim());
  $("token").value = "";
  route();
});
$("sign-out").addEventListener("click", () => {
  setToken("");
  location.reload();
});
addEventListener("hashchange", route);
route();
