// What surrounds every view: navigation, the user, and whether the cluster is still heard.

import { h } from "../lib/dom.js";
import { ago, plural } from "../lib/format.js";
import { badge, button, callout, icon } from "../lib/widgets.js";
import { DATABASE } from "../model/connection.js";

/** @import { Child } from "../lib/dom.js" */
/** @import { Icon } from "../lib/widgets.js" */
/** @import { App } from "../main.js" */
/** @typedef {{id: string, title: string, icon: Icon}} Section */

/** @type {Section[]} */
export const SECTIONS = [
  { id: "cluster", title: "Cluster", icon: "cluster" },
  { id: "convergence", title: "Convergence", icon: "proof" },
  { id: "databases", title: "Databases", icon: "databases" },
  { id: "data", title: "Data", icon: "data" },
  { id: "activity", title: "Activity", icon: "activity" },
];

const THEME_KEY = "tidegate-theme";
/** After so long without an answer, what is shown counts as old. */
const STALE_SECONDS = 5;

export const brand = () => h(".brand", null, h("img", { src: "icon.svg", alt: "", width: 28, height: 28 }), "Tidegate");

/**
 * @param {App} app
 * @param {Section} section
 * @param {Child[]} content
 */
export function frame(app, section, content) {
  const { connection, monitor, members, problems } = app;
  const status = members.find((member) => member.report)?.report?.status;
  const silence = (Date.now() - monitor.heardMs) / 1000;
  const isStale = monitor.error !== null || (monitor.heardMs > 0 && silence > STALE_SECONDS);
  const serious = problems.filter(({ tone }) => tone !== "info").length;
  const title = [serious ? `(${serious}) ${section.title}` : section.title, status?.cluster_name, "Tidegate"];
  document.title = title.filter(Boolean).join(" · ");
  const hasNamed = DATABASE !== null || members.some((member) => member.report?.status.databases);
  const sections = SECTIONS.filter(({ id }) => hasNamed || id !== "databases");
  const link = (/** @type {Section} */ to) =>
    h(
      "a",
      { href: `#${to.id}`, "aria-current": to === section && "page" },
      icon(to.icon),
      h("span", null, to.title),
      to.id === "cluster" &&
        serious > 0 &&
        h("span.tally", null, String(serious), h("span.unseen", null, " to look at")),
    );
  const shard = status?.databases?.shard ? ` · shard ${status.databases.shard.name}` : "";
  const heard = monitor.heardMs ? `Last heard ${ago(silence)}` : "Connecting";
  return h(
    ".frame",
    { key: "frame" },
    h("button.skip.button", { onclick: () => document.querySelector("h1")?.focus() }, "Skip to content"),
    h("header.side", null, brand(), h("nav", { "aria-label": "Views" }, sections.map(link)), account(app)),
    h(
      "main",
      null,
      h(
        ".page-head",
        null,
        h("h1", { tabindex: -1 }, section.title),
        hasNamed &&
          h("a.button", { href: "#databases", title: "Select another database" }, icon("data"), DATABASE ?? "default"),
        status &&
          h(
            "span.muted.grow",
            null,
            `${status.cluster_name}${shard} · ${plural(members.length, "node")} · epoch ${status.epoch}`,
          ),
        h(
          ".heard",
          null,
          badge(isStale ? "bad" : "good", isStale || !monitor.heardMs ? heard : `Live via ${connection.session?.node}`),
        ),
      ),
      h("div", { role: "alert" }, unusable(app) || (monitor.error && outage(app))),
      h(
        ".unseen",
        { role: "status" },
        problems.map((problem) => `${problem.title}. `),
      ),
      h(".stack", { key: section.id, class: isStale && "stale" }, content),
    ),
  );
}

/** Why the selected database cannot be shown. @param {App} app */
function unusable({ monitor }) {
  const errors = [monitor.error, ...[...monitor.nodes.values()].map((node) => node.error)];
  const codes = DATABASE === null ? [] : ["TIDEGATE_UNKNOWN_DATABASE", "TIDEGATE_MALFORMED", "TIDEGATE_REFUSED"];
  // A 403 with another code concerns the page's address.
  const error = errors.find((one) => one?.code === "TIDEGATE_FORBIDDEN" || (one?.status !== 403 && codes.includes(one?.code ?? "")));
  const back = h("a", { href: "./#databases" }, "Select another database");
  return error && callout("bad", "This database cannot be shown", h("p", null, error.message), back);
}

/** @param {App} app */
function outage({ connection, monitor }) {
  if (monitor.error?.status === 403) {
    const advice = `Start the node with --origin ${location.origin}, or open the dashboard by the node's IP address.`;
    return callout("bad", "The node does not accept this page's address", h("p", null, advice));
  }
  const links = [...connection.origins].map(([name, origin]) => h("a", { href: `${origin}/ui/` }, `Open on ${name}`));
  const advice = "The page keeps trying every node it knows. What it shows is from the last answer.";
  return callout("bad", "No node answers", h("p", null, `${monitor.error?.message} ${advice}`), h(".row", null, links));
}

/** @param {App} app */
function account({ connection }) {
  const user = connection.session?.user;
  return h(
    ".account",
    null,
    user && h(".user.grow", null, h("b", null, user.name ?? "No token"), h("span.muted", null, `Role: ${user.role}`)),
    connection.hasToken && button("Sign out", () => connection.signIn(null), { kind: "quiet" }),
    button(icon("theme"), toggleTheme, { kind: "quiet", name: "Switch between light and dark" }),
  );
}

export function restoreTheme() {
  const theme = localStorage.getItem(THEME_KEY);
  if (theme) document.documentElement.dataset.theme = theme;
}

/** The choice is stored only while it differs from the system's. */
function toggleTheme() {
  const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  const { dataset } = document.documentElement;
  dataset.theme = (dataset.theme ?? system) === "dark" ? "light" : "dark";
  if (dataset.theme !== system) return localStorage.setItem(THEME_KEY, dataset.theme);
  localStorage.removeItem(THEME_KEY);
  delete dataset.theme;
}
