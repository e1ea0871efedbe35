// The view Cluster: what is wrong, the main figures, the nodes, and their charts.

import { chart } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { ago, compact, count, duration, plural } from "../lib/format.js";
import { callout, card, facts } from "../lib/widgets.js";
import { DATABASE } from "../model/connection.js";
import { isManaged, isProven, primaryOf, rateOf, replicasOf } from "../model/members.js";
import { topology } from "./topology.js";

/** @import { Cursor, Series } from "../lib/chart.js" */
/** @import { Child } from "../lib/dom.js" */
/** @import { App } from "../main.js" */
/** @import { Member } from "../model/members.js" */
/** @import { Problem } from "../model/problems.js" */

export class ClusterView {
  /** @param {App} app */
  constructor(app) {
    this.app = app;
    /** @type {Cursor} */
    this.cursor = {
      agoMs: null,
      move: (agoMs) => {
        this.cursor.agoMs = agoMs;
        app.redraw();
      },
    };
  }

  render() {
    const { members, problems, monitor } = this.app;
    const failover = isManaged(members) ? "Automatic failover" : "Manual failover";
    const isWell = problems.length === 0 && monitor.isComplete && !monitor.error;
    return [
      h("section.problems", { "aria-label": "Health" }, isWell ? allWell(members) : problems.map(problem)),
      h(".tiles", null, tiles(members)),
      card("Replication", h("span.muted", null, failover), topology(members)),
      h(".columns", null, charts(members, this.cursor)),
      h(".columns", null, !DATABASE && backups(members), security(members)),
    ];
  }
}

/** @param {Member[]} members */
function allWell(members) {
  if (members.length === 1) return callout("good", `${members[0].name} is ready. It has no replica.`);
  const proof = replicasOf(members).every(isProven) ? ", and every replica is proven equal to the primary" : "";
  return callout("good", `${members.length === 2 ? "Both" : `All ${members.length}`} nodes are ready${proof}`);
}

/** @param {Problem} problem */
function problem({ tone, title, detail, advice, view }) {
  const words = advice.split("`").map((part, at) => (at % 2 ? h("code", null, part) : part));
  const link = view && h("a", { href: `#${view}` }, `Open ${view}`);
  return callout(tone, title, detail && h("p.detail", null, detail), h("p", null, words, " ", link));
}

/** @param {Member[]} members */
function tiles(members) {
  /** @type {(name: string, value: string, note: string) => Child} */
  const tile = (name, value, note) =>
    h(".card.tile", null, h("h2", null, name), h("b", null, value), h("span.muted", null, note));
  const primary = primaryOf(members);
  const replicas = replicasOf(members);
  const rates = members.flatMap((member) => rateOf(member, "statements") ?? []);
  const changes = primary ? rateOf(primary, "changes") : null;
  const [slowest] = replicas
    .flatMap(({ name, lag }) => (lag ? [{ name, ...lag }] : []))
    .sort((a, b) => b.seconds - a.seconds);
  const proofs = replicas.filter(isProven).flatMap(({ proof }) => proof ?? []);
  const [oldest] = proofs.sort((a, b) => b.age_seconds - a.age_seconds);
  const position = primary?.report ? `at position ${count(primary.report.status.applied_seq)}` : "no primary is heard";
  return [
    tile("Statements per second", rates.length ? count(rates.reduce((a, b) => a + b)) : "–", "on all nodes"),
    tile("Changes per second", changes === null ? "–" : count(changes), position),
    slowest
      ? tile("Largest lag", duration(slowest.seconds), `${slowest.name}, ${plural(slowest.changes, "change")} behind`)
      : tile("Largest lag", "–", "no replica is heard"),
    tile(
      "Replicas proven equal",
      `${proofs.length} of ${replicas.length}`,
      oldest ? `${plural(oldest.rows, "row")}, ${ago(oldest.age_seconds)}` : "no valid proof",
    ),
  ];
}

/**
 * @param {Member[]} members
 * @param {Cursor} cursor
 */
function charts(members, cursor) {
  /** @type {(figure: "statements" | "changes" | "lag") => Series[]} */
  const series = (figure) =>
    members
      .filter(({ role, samples }) => (figure === "lag" ? samples.some(({ lag }) => lag !== null) : role !== "witness"))
      .map(({ name, color, samples }) => ({
        name,
        color,
        points: samples.flatMap(({ ms, [figure]: value }) =>
          value === null ? [] : [/** @type {[number, number]} */ ([ms, value])],
        ),
      }));
  return [
    chart("Statements per second", series("statements"), { format: compact, floor: 10 }, cursor),
    chart("Changes applied per second", series("changes"), { format: compact, floor: 10 }, cursor),
    chart("Replication lag", series("lag"), { format: duration, floor: 0.01 }, cursor),
  ];
}

/** @param {Member[]} members */
function backups(members) {
  const reports = members.flatMap(({ report }) => (report?.status.backup ? [report] : []));
  const writer = reports.find(({ status }) => status.backup?.writes);
  const report = writer ?? reports.at(0);
  const backup = report?.status.backup;
  if (!backup) {
    const advice = [
      "Not configured. Set ",
      h("code", null, "backup.to"),
      " to a directory or an S3 bucket for point-in-time recovery.",
    ];
    return card("Backups", null, h("p.card-body.muted", null, advice));
  }
  const since = (/** @type {number} */ ms) => (ms > 0 ? ago((report.now_ms - ms) / 1000) : "no base backup yet");
  /** @type {[string, string][]} */
  const pairs = [
    ["Recoverable up to", since(backup.recoverable_ms)],
    ["Last verified, or begun", since(backup.proven_ms)],
    ["Written by", writer?.status.node ?? "no node at the moment"],
  ];
  return card("Backups", null, h(".card-body", null, facts(pairs)));
}

/** @param {Member[]} members */
function security(members) {
  const reports = members.flatMap(({ report }) => report ?? []);
  const expiry = (/** @type {"tls" | "client_tls"} */ kind) => {
    const all = reports.flatMap(({ status, now_ms }) => {
      const certificate = status[kind];
      return certificate ? [{ node: status.node, left: certificate.ends_unix - now_ms / 1000 }] : [];
    });
    const [first] = all.sort((a, b) => a.left - b.left);
    if (!first) return "no TLS";
    const when = first.left > 0 ? `expires in ${duration(first.left)}` : "has expired";
    return `${when} (${first.node})${all.length < reports.length ? "; not on all nodes" : ""}`;
  };
  const asking = reports.filter(({ status }) => status.auth?.mode === "require").length;
  /** @type {[string, string][]} */
  const pairs = [
    ["Certificate between nodes", expiry("tls")],
    ["Certificate for clients", expiry("client_tls")],
    ["Tokens", asking === 0 ? "not required" : asking < reports.length ? "not required on all nodes" : "required"],
  ];
  return card("Certificates and tokens", null, h(".card-body", null, facts(pairs)));
}
