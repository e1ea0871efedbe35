// One description of each node: from its own report if there is one, else from what the others say of it.

/** @import { Sample, Watched } from "./monitor.js" */
/** @import { Lag, Proof, Report } from "../types.js" */
/** @import { Tone } from "../lib/widgets.js" */

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {number} color
 * @property {string} role
 * @property {string} state One of the node's own states, or `unreachable`.
 * @property {string | null} version
 * @property {Report | null} report Only while the node answers the dashboard.
 * @property {string} silence Why it does not.
 * @property {number} heardMs
 * @property {string | null} source The node it follows.
 * @property {boolean} isAttached
 * @property {boolean} isChecking
 * @property {Lag | null} lag
 * @property {Proof | null} proof
 * @property {Sample[]} samples
 */

const COLORS = 6;
const NOT_LEADING = ["fenced", "config_conflict", "io_error", "unreachable"];
const PASSING = ["starting", "recovering", "snapshotting", "catching_up", "verifying", "unknown"];

/**
 * @param {Map<string, Watched>} nodes
 * @returns {Member[]}
 */
export function membersOf(nodes) {
  const reports = [...nodes.values()].flatMap((node) => (node.report && !node.error ? [node.report] : []));
  const followers = reports.flatMap(({ status }) =>
    status.replicas.map((replica) => ({ ...replica, teller: status.node })),
  );
  const names = [...new Set([...nodes.keys(), ...followers.map((replica) => replica.node)])].sort();
  return names.map((name, at) => {
    const watched = nodes.get(name);
    const report = watched && !watched.error ? watched.report : null;
    const told = followers.filter((replica) => replica.node === name);
    const replica = told.find((one) => one.teller === name) ?? told[0];
    const peers = reports.flatMap(({ status }) => status.peers).filter((peer) => peer.node === name);
    const isWitness = reports.some(({ status }) =>
      status.control?.members.some((m) => m.node === name && m.is_witness),
    );
    const isAttached = report
      ? Boolean(report.status.link?.attached)
      : Boolean(replica && replica.state !== "disconnected");
    const isGone = watched?.error?.code === "unreachable" && !isAttached;
    const hearsay = peers.find((peer) => peer.reachable)?.state ?? replica?.state ?? "unknown";
    const lastRole = watched?.report?.status.role ?? peers.find((peer) => peer.role)?.role ?? "unknown";
    return {
      name,
      color: at % COLORS,
      role: report?.status.role ?? (isWitness ? "witness" : replica ? "replica" : lastRole),
      state: report ? ownState(report.status) : isGone ? "unreachable" : hearsay,
      version: report?.status.version ?? peers.find((peer) => peer.version)?.version ?? null,
      report,
      silence: watched
        ? (watched.error?.message ?? "")
        : `${name} is not in cluster.peers of the node that serves this page.`,
      heardMs: watched?.heardMs ?? 0,
      source: report?.status.primary ?? replica?.teller ?? null,
      isAttached,
      isChecking: typeof replica?.pass_rows === "number",
      lag: replica?.lag ?? null,
      proof: replica?.proof ?? null,
      samples: watched?.samples ?? [],
    };
  });
}

/** The node that takes writes. @param {Member[]} members */
export function primaryOf(members) {
  const leading = members.filter((member) => member.role === "primary" && !NOT_LEADING.includes(member.state));
  return leading.sort((a, b) => (b.report?.status.epoch ?? 0) - (a.report?.status.epoch ?? 0)).at(0);
}

/** @param {Member[]} members */
export const replicasOf = (members) => members.filter((member) => member.role === "replica");

/** @param {Member[]} members */
export const isManaged = (members) => members.some((member) => member.report?.status.control);

/** @param {Member} member */
export const isReady = (member) => member.report?.status.ready ?? member.state === "ready";

/** Whether its rows are proven equal to those of its source, as of now. @param {Member} member */
export const isProven = (member) => member.proof?.verdict === "equal" && (member.report !== null || member.isAttached);

/**
 * @param {Member} member
 * @param {"statements" | "changes"} figure
 */
export const rateOf = (member, figure) => (member.report ? (member.samples.at(-1)?.[figure] ?? null) : null);

/**
 * @param {Member} member
 * @returns {Tone}
 */
export function toneOf(member) {
  if (member.state === "ready") return isReady(member) ? "good" : "warn";
  if (PASSING.includes(member.state)) return "info";
  return ["lagging", "draining"].includes(member.state) ? "warn" : "bad";
}

/** @param {{state: string, draining?: boolean, damage?: object}} status */
function ownState({ state, draining, damage }) {
  return damage ? "damaged" : draining ? "draining" : state;
}
