// What is wrong with the cluster and what to do about it, the worst first.

import { ago, bytes, duration, plural } from "../lib/format.js";
import { isManaged, isReady, primaryOf, toneOf } from "./members.js";

/** @import { Member } from "./members.js" */
/** @import { Tone } from "../lib/widgets.js" */
/** @typedef {{tone: Tone, title: string, detail: string, advice: string, view?: string}} Problem */

/** The same share as the alert TidegateDiskFilling. */
export const DISK_FREE_LOW = 0.15;

/** A shorter wait for a lock is no problem. */
export const LONG_WAIT_MS = 1000;

/** By state: what the node does, what to do, and the view for that. @type {Record<string, [string, string, string?]>} */
const STATES = {
  unreachable: ["does not answer", "Check that its process runs and that the other nodes reach its peer address."],
  disconnected: ["is disconnected", "Start it, or check the network. If it is gone for good, run `tidegate forget`."],
  starting: ["is starting", "Wait."],
  recovering: ["is recovering its database", "Wait."],
  snapshotting: ["is copying the database", "Wait. It needs free disk space of the database's size."],
  catching_up: ["is catching up", "Wait."],
  cut_off: [
    "has no stream from a primary",
    "Check that the primary runs, and that this node reaches its peer address.",
  ],
  verifying: ["is not proven equal yet", "Wait for the consistency check to end.", "convergence"],
  lagging: [
    "is lagging",
    "Look for a large transaction, and compare CPU, disk and network with the primary's.",
    "activity",
  ],
  draining: ["is drained", "Load balancers send it no clients. Stop it now, or end the drain.", "activity"],
  diverged: [
    "differs from the primary",
    "Compare the rows, and find out which side is right before you repair.",
    "convergence",
  ],
  stalled: ["cannot apply a change", "Run `tidegate converge --repair --from PRIMARY`. It keeps the former file."],
  fenced: [
    "was replaced as the primary",
    "Restart it or run `tidegate demote` on it: it then follows the new primary.",
  ],
  config_conflict: [
    "conflicts with another node",
    "Stop the clients of one side. Run `tidegate promote` on the node whose data counts.",
  ],
  no_space: ["has a full disk", "Free some space. The node continues by itself."],
  io_error: [
    "cannot read or write its files",
    "Check its disk and data directory. Do not stop it while it holds the only copy.",
  ],
};

/** By alarm: the title's end, and what to do. @type {Record<string, [string, string]>} */
const ALARMS = {
  log_retention: [
    "keeps its log for a missing replica",
    "Bring the replica back, or run `tidegate forget` if it is gone for good.",
  ],
  database_copies: ["has databases that need attention", "Run `tidegate db list --local` and `tidegate converge`."],
  damage: ["has a copy that was changed or rolled back", "The page Damage of the manual has the steps."],
  unavailable: ["reports that clients are refused", "Run `tidegate status` on the primary for the way out."],
  shard: ["reports a problem of its shard", "The view Databases shows the cause."],
  copies: ["accepts writes with too few copies", "Do not restart the primary until a replica is back."],
  failover: ["reports that a failover might not finish", "Do not stop the primary until the cause is removed."],
  tls_cert: [
    "has a certificate problem",
    "Run `tidegate certs renew` and copy the new files to the node. It needs no restart.",
  ],
  tokens: ["has a problem with tokens", "Give every node the same readable `auth.tokens_file`."],
  backup: ["reports a backup problem", "Check the backup destination, then run `tidegate backup verify`."],
};

/**
 * @param {Member[]} members
 * @param {number} now
 * @returns {Problem[]}
 */
export function problemsOf(members, now) {
  const all = [...ofCluster(members), ...members.flatMap((member) => [...ofState(member, now), ...ofReport(member)])];
  const order = ["bad", "warn", "info"];
  return all.sort((a, b) => order.indexOf(a.tone) - order.indexOf(b.tone));
}

/**
 * @param {Member[]} members
 * @returns {Generator<Problem>}
 */
function* ofCluster(members) {
  if (!primaryOf(members)) {
    const advice = isManaged(members)
      ? "A majority elects one within seconds. If that does not happen, start the members that are missing."
      : "Start the primary again. If it is gone for good, run `tidegate promote --dry-run` on a replica to see what would be lost.";
    yield { tone: "bad", title: "No node takes writes", detail: "", advice };
  }
  const peers = members.flatMap((member) => member.report?.status.peers ?? []);
  const rival = peers.find((peer) => peer.also_leads);
  if (rival) {
    yield {
      tone: "bad",
      title: "Two nodes take writes",
      detail: rival.problem ?? "",
      advice: STATES.config_conflict[1],
    };
  }
  const odd = new Set(peers.flatMap((peer) => (peer.reachable && !peer.also_leads && peer.problem) || []));
  for (const detail of odd) {
    yield {
      tone: "warn",
      title: "A peer is not what was configured",
      detail,
      advice: "Compare `cluster.peers` on all nodes.",
    };
  }
}

/**
 * @param {Member} member
 * @param {number} now
 * @returns {Generator<Problem>}
 */
function* ofState(member, now) {
  const damage = member.report?.status.damage;
  if (damage) {
    yield { tone: "bad", title: `${member.name} has a damaged copy`, detail: damage.detail, advice: damage.advice };
    return;
  }
  if (isReady(member) || (member.state === "unknown" && !member.silence)) return;
  const isCutOff = member.state === "catching_up" && !member.isAttached;
  const [what, advice, view] = STATES[isCutOff ? "cut_off" : member.state] ?? [
    "is not ready",
    "`/readyz?verbose` on its health port lists every check.",
  ];
  const failing = Object.entries(member.report?.status.failing ?? {}).filter(([check]) => check !== "draining");
  const reasons = failing.filter(
    ([check]) => member.state !== "diverged" || ["convergence", "databases"].includes(check),
  );
  const isOfNamed =
    reasons.length > 0 && reasons.every(([check]) => check === "databases") && member.report?.status.databases;
  const heard = member.heardMs ? `Last heard ${ago((now - member.heardMs) / 1000)}. ` : "";
  const detail = member.report
    ? reasons.map(([check, why]) => `${check}: ${why.split("\n")[0]}`).join("\n")
    : heard + member.silence;
  yield {
    tone: isCutOff ? "warn" : toneOf(member),
    title: `${member.name} ${what}`,
    detail,
    advice,
    view: isOfNamed ? "databases" : view,
  };
}

/**
 * @param {Member} member
 * @returns {Generator<Problem>}
 */
function* ofReport({ name, report }) {
  if (!report) return;
  const { alarms, blocker, disk, quarantine } = report.status;
  if (blocker && blocker.longest_ms >= LONG_WAIT_MS) {
    yield {
      tone: "warn",
      title: `Session ${blocker.session} on ${name} keeps ${plural(blocker.waiting, "statement")} waiting`,
      detail: `It is ${blocker.state}. The longest wait is ${duration(blocker.longest_ms / 1000)}.`,
      advice: "Look at its statement, and kill it if it is stuck.",
      view: "activity",
    };
  }
  for (const [alarm, detail] of Object.entries(alarms)) {
    if (alarm === "quarantine" || (alarm === "damage" && report.status.damage)) continue;
    const [what, advice] = ALARMS[alarm] ?? [`raises the alarm ${alarm}`, "See its log."];
    yield { tone: "warn", title: `${name} ${what}`, detail, advice };
  }
  if (disk.free_bytes < disk.total_bytes * DISK_FREE_LOW) {
    const detail = `${bytes(disk.free_bytes)} of ${bytes(disk.total_bytes)} are free.`;
    yield {
      tone: "warn",
      title: `${name} is low on disk space`,
      detail,
      advice: "Free some space: a full disk stops writes.",
    };
  }
  if (quarantine.files > 0) {
    const title = `${name} holds ${plural(quarantine.transactions, "quarantined transaction")}`;
    const advice = "Read the files in `quarantine/` of its data directory, apply what you need, and move them away.";
    yield {
      tone: "warn",
      title,
      detail: "They were committed there and reached no other node before a failover.",
      advice,
    };
  }
}
