// A card for each shard, above the list of databases.

import { h } from "../lib/dom.js";
import { bytes, compact, count } from "../lib/format.js";
import { badge, bar, facts } from "../lib/widgets.js";

/** @import { Shard } from "../types.js" */

const COLORS = 6;
const FULL_SHARE = 0.85;

/**
 * The class that gives a shard its colour.
 * @param {Shard[]} all
 * @param {string} name
 */
export const colorOf = (all, name) => `c${all.filter((shard) => shard.name < name).length % COLORS}`;

/**
 * @param {Shard[]} all
 * @param {boolean} isAdmin Only an admin may look at the nodes of another shard.
 */
export function shardCards(all, isAdmin) {
  const total = all.reduce((sum, { capacity }) => sum + (capacity?.load.statements ?? 0), 0);
  const one = (/** @type {Shard} */ shard) => {
    const { name, nodes, capacity, problem } = shard;
    const ready = `${capacity?.ready_nodes} of ${nodes.length} nodes ready`;
    return h(
      "article.card.shard",
      { key: name, "aria-label": `Shard ${name}` },
      h(".card-head", null, h(`h2.swatch.${colorOf(all, name)}`, null, `Shard ${name}`), state(shard)),
      h(".card-body.stack.grow", null, problem && h("p.detail", null, problem), capacity && figures(capacity, total)),
      capacity &&
        h(
          ".card-foot.muted",
          null,
          h("span.grow", null, `Primary ${capacity.primary}`),
          isAdmin ? h("a", { href: `?${new URLSearchParams({ shard: name })}#cluster` }, ready) : ready,
        ),
    );
  };
  return h("section.columns", { "aria-label": "Shards" }, all.map(one));
}

/** @param {Shard} shard */
function state({ capacity, problem, standing, nodes }) {
  if (!capacity) return badge("bad", "Silent");
  if (problem) return badge("bad", "In doubt");
  if (standing !== "open") return badge("info", capacity.databases + capacity.leaving ? "Draining" : "Drained");
  return capacity.ready_nodes < nodes.length ? badge("warn", "Not all ready") : badge("good", "Open");
}

/**
 * @param {NonNullable<Shard["capacity"]>} capacity
 * @param {number} total Statements per second of all shards.
 */
function figures({ databases, bytes: size, free_bytes, load }, total) {
  const [used, share] = [size / (size + free_bytes || 1), load.statements / (total || 1)];
  /** @type {[string, string][]} */
  const main = [
    ["Databases", count(databases)],
    ["Statements/s", compact(load.statements)],
    ["Changes/s", compact(load.changes)],
  ];
  return [
    h(".figures", null, facts(main)),
    h(".gauge", null, facts([["Share of statements", `${count(share * 100)} %`]]), bar(share, "Share", "info")),
    h(
      ".gauge",
      null,
      facts([["Size", `${bytes(size)}, ${bytes(free_bytes)} free`]]),
      bar(used, "Space used", used > FULL_SHARE ? "warn" : "info"),
    ),
  ];
}
