// Starts the dashboard: polls the cluster, chooses the view by the address, and draws the page.

import { update } from "./lib/dom.js";
import { Connection } from "./model/connection.js";
import { membersOf } from "./model/members.js";
import { Monitor } from "./model/monitor.js";
import { problemsOf } from "./model/problems.js";
import { ActivityView } from "./views/activity.js";
import { ClusterView } from "./views/cluster.js";
import { ConvergenceView } from "./views/convergence.js";
import { DataView } from "./views/data.js";
import { DatabasesView } from "./views/databases.js";
import { frame, restoreTheme, SECTIONS } from "./views/frame.js";
import { signIn } from "./views/sign-in.js";

/** @import { Child } from "./lib/dom.js" */
/** @import { Member } from "./model/members.js" */
/** @import { Problem } from "./model/problems.js" */

/**
 * @typedef {object} App What the views share.
 * @property {Connection} connection
 * @property {Monitor} monitor
 * @property {Member[]} members
 * @property {Problem[]} problems
 * @property {() => void} redraw
 *
 * @typedef {object} View
 * @property {() => Child[]} render
 * @property {(place: URLSearchParams) => void} [open] Called when the address leads to it.
 * @property {() => unknown} [poll] Called once a second while it is shown.
 */

const POLL_MS = 1000;

const root = /** @type {HTMLElement} */ (document.getElementById("app"));
const connection = new Connection();
const monitor = new Monitor(connection, redraw);
/** @type {App} */
const app = { connection, monitor, members: [], problems: [], redraw };
/** @type {Record<string, View>} */
const views = {
  cluster: new ClusterView(app),
  convergence: new ConvergenceView(app),
  databases: new DatabasesView(app),
  data: new DataView(app),
  activity: new ActivityView(app),
};
let section = SECTIONS[0];
let isOpen = false;
let isDrawDue = false;

function redraw() {
  if (isDrawDue) return;
  isDrawDue = true;
  setTimeout(() => {
    isDrawDue = false;
    draw();
  });
}

function draw() {
  if (monitor.error?.status === 401) return update(root, [signIn(connection)]);
  app.members = membersOf(monitor.nodes);
  app.problems = monitor.isComplete ? problemsOf(app.members, Date.now()) : [];
  const hasData = app.members.some((member) => member.heardMs > 0);
  const view = views[section.id];
  if (hasData && !isOpen) {
    isOpen = true;
    view.open?.(new URLSearchParams(location.hash.split("?")[1]));
    view.poll?.();
  }
  update(root, [frame(app, section, hasData ? view.render() : [])]);
}

function navigate() {
  const before = section;
  section = SECTIONS.find(({ id }) => location.hash.split("?")[0] === `#${id}`) ?? SECTIONS[0];
  isOpen = false;
  draw();
  if (section !== before && connection.session) document.querySelector("h1")?.focus();
}

function poll() {
  if (document.hidden || monitor.error?.status === 401) return;
  void monitor.poll();
  if (isOpen && !monitor.error) views[section.id].poll?.();
  redraw();
}

restoreTheme();
addEventListener("hashchange", navigate);
document.addEventListener("visibilitychange", poll);
setInterval(poll, POLL_MS);
navigate();
poll();
