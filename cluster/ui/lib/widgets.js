// Small elements that all views use.

import { h } from "./dom.js";

/** @import { Child, Spec } from "./dom.js" */
/** @typedef {"good" | "warn" | "bad" | "info" | "plain"} Tone */

const RING = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0";
const ICONS = {
  cluster: "M9 3h6v6H9zM3 15h6v6H3zM15 15h6v6h-6zM12 9v3M6 15v-3h12v3",
  proof: "M12 3l8 3v6c0 4.5-3.5 7.5-8 9c-4.5-1.5-8-4.5-8-9V6zM9 10h6M9 14h6",
  data: "M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0",
  databases: "M12 3l9 5l-9 5l-9-5zM3 12l9 5l9-5M3 16l9 5l9-5",
  activity: "M3 12h4l3-8l4 16l3-8h4",
  table: "M4 5h16v14H4zM4 10h16M10 10v9",
  view: "M2 12c5-9 15-9 20 0c-5 9-15 9-20 0M10 12a2 2 0 1 0 4 0a2 2 0 1 0-4 0",
  console: "M5 7l5 5l-5 5M13 18h6",
  download: "M12 4v11M7 11l5 5l5-5M5 20h14",
  theme: `${RING}M12 3v18M12 9l5-4M12 14l8-6M12 19l9-7`,
  good: `${RING}M8 12l3 3l5-6`,
  warn: "M12 4l9 16H3zM12 10v4M12 17v.1",
  bad: `${RING}M9 9l6 6M15 9l-6 6`,
  info: `${RING}M12 7v5l3 2`,
  plain: RING,
};

/** @typedef {keyof typeof ICONS} Icon */

/** @param {Icon} name */
export const icon = (name) =>
  h("svg.icon", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: ICONS[name] }));

/**
 * @param {Tone} tone
 * @param {string} text
 */
export const badge = (tone, text) => h(`span.badge.${tone}`, null, text);

/**
 * @param {string} title
 * @param {Child | Child[]} aside What stands at the right of the title.
 * @param {...(Child | Child[])} body
 */
export const card = (title, aside, ...body) =>
  h("section.card", null, h(".card-head", null, h("h2", null, title), h(".row", null, aside)), ...body);

/**
 * @param {Tone} tone
 * @param {string} title
 * @param {...(Child | Child[])} body
 */
export const callout = (tone, title, ...body) =>
  h(`.callout.${tone}`, null, icon(tone), h(".grow", null, h("strong", null, title), ...body));

/** @param {string} text */
export const empty = (text) => h("p.empty", null, text);

/**
 * A button that cannot be used stays in the tab order, and says why.
 * @param {Child | Child[]} content
 * @param {() => unknown} action
 * @param {{kind?: string, name?: string, unavailable?: string | false}} [options]
 */
export function button(content, action, { kind, name, unavailable } = {}) {
  const state = unavailable ? { "aria-disabled": "true", title: unavailable } : { onclick: () => void action() };
  return h("button.button", { type: "button", class: kind, "aria-label": name, ...state }, content);
}

/**
 * @param {number} share From 0 to 1.
 * @param {string} name
 * @param {Tone} tone
 */
export function bar(share, name, tone) {
  const percent = Math.round(Math.min(share, 1) * 100);
  const props = { role: "progressbar", "aria-label": name, "aria-valuenow": percent };
  return h(`.bar.${tone}`, props, h("span", { style: { width: `${percent}%` } }));
}

/** @param {[string, Child | Child[]][]} pairs */
export const facts = (pairs) =>
  h(
    "dl.facts",
    null,
    pairs.map(([name, value]) => h("div", null, h("dt", null, name), h("dd", null, value))),
  );

/**
 * A table that scrolls by itself, also from the keyboard.
 * @param {string} name
 * @param {(string | Spec)[]} heads
 * @param {Spec[]} rows
 */
export function table(name, heads, rows) {
  const head = heads.map((cell) => (typeof cell === "string" ? h("th", { scope: "col" }, cell) : cell));
  const content = h("table", null, h("thead", null, h("tr", null, head)), h("tbody", null, rows));
  return h(".scroll", { role: "group", "aria-label": name, tabindex: 0 }, content);
}

/** The head of a column of numbers. @param {string} text */
export const numeric = (text) => h("th.number", { scope: "col" }, text);

/**
 * One of several choices.
 * @template {string} T
 * @param {string} name
 * @param {T[]} choices
 * @param {T} chosen
 * @param {(choice: T) => unknown} choose
 */
export function segments(name, choices, chosen, choose) {
  const one = (/** @type {T} */ choice) =>
    h(
      "button",
      { type: "button", "aria-pressed": String(choice === chosen), onclick: () => void choose(choice) },
      choice,
    );
  return h(".segments", { role: "group", "aria-label": name }, choices.map(one));
}
