// Starts clusters. Each node has a loopback address of its own: no port can be taken by another test, and no page
// counts as one of `localhost`, which a node admits anyway.

import { execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

/** For every wait. It is reached only when something is broken. */
export const DEADLINE_MS = 180_000;

const limits = readFileSync(new URL("../../../harness/long-limits", import.meta.url), "utf8");
const LONG_LIMITS = Object.fromEntries(limits.match(/^\w+=.*/gm).map((line) => line.split("=")));

const execute = promisify(execFile);

export const tidegate = async (...words) => (await execute(process.env.TIDEGATE_BIN, words)).stdout;

export const sqlite = (file, sql) => execute("sqlite3", [file, sql]);

/** Resolves to the first result of `probe` that is truthy. What the page or a table lacks is no missed deadline. */
export async function until(what, probe, verdict = "wrong or missing result") {
  const deadline = Date.now() + DEADLINE_MS;
  for (;;) {
    const result = await probe();
    if (result) return result;
    if (Date.now() > deadline) throw new Error(`${verdict}: waited for ${what}`);
    await sleep(100);
  }
}

export class Cluster {
  dir = mkdtempSync(join(tmpdir(), "tidegate-ui-"));
  network = `127.${randomInt(1, 255)}.${randomInt(256)}`;

  constructor(size, prefix = "n") {
    this.prefix = prefix;
    this.nodes = Array.from({ length: size }, (_, at) => new Node(this, at + 1));
  }

  /** Gives the first node a database that SQLite has made by this script. */
  async import(sql) {
    const file = join(this.dir, "seed.db");
    await sqlite(file, `PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN; ${sql}; COMMIT`);
    await tidegate("import", file, "--data-dir", this.nodes[0].dir);
  }

  async startPair(...flags) {
    this.nodes[0].start("--role", "primary", ...flags);
    this.nodes[1].start("--role", "replica", ...flags);
    await this.ready();
  }

  ready() {
    return Promise.all(this.nodes.map((node) => node.ready()));
  }

  async remove() {
    await Promise.all(this.nodes.map((node) => node.stop("SIGKILL")));
    // The runner keeps the files of a part that fails.
    if (!process.env.TIDEGATE_TEST_OUTPUT) rmSync(this.dir, { recursive: true, force: true });
  }
}

class Node {
  scheme = "http";

  constructor(cluster, number) {
    this.cluster = cluster;
    this.name = `${cluster.prefix}${number}`;
    this.host = `${cluster.network}.${number}`;
    this.dir = join(cluster.dir, this.name);
    process.on("exit", () => this.process?.kill("SIGKILL"));
  }

  get url() {
    return `${this.scheme}://${this.host}:18080`;
  }

  get log() {
    return readFileSync(`${this.dir}.log`, "utf8");
  }

  start(...flags) {
    const others = this.cluster.nodes.filter((node) => node !== this);
    const peers = others.flatMap(({ name, host }) => ["--peer", `${name}=http://${host}:19070`]);
    const addresses = Object.entries({ client: 18080, peer: 19070, health: 17071 });
    const listen = addresses.flatMap(([kind, port]) => [`--${kind}-addr`, `${this.host}:${port}`]);
    const own = ["--node-id", this.name, "--cluster-name", "shop", "--data-dir", this.dir, "--until-stdin-closes"];
    const log = openSync(`${this.dir}.log`, "a");
    this.process = spawn(process.env.TIDEGATE_BIN, ["serve", ...own, ...listen, ...peers, ...flags], {
      stdio: ["pipe", log, log],
      env: { ...LONG_LIMITS, ...process.env },
    });
    closeSync(log);
  }

  async stop(signal = "SIGTERM") {
    if (this.process?.exitCode !== null || this.process.signalCode) return;
    this.process.kill(signal);
    await once(this.process, "exit");
  }

  /** `/status`, or an empty object while the node does not answer. */
  status() {
    return fetch(`http://${this.host}:17071/status`).then(
      (response) => response.json(),
      () => ({}),
    );
  }

  ready() {
    const isReady = async () => {
      if (this.process.exitCode !== null) throw new Error(`${this.name} has ended:\n${this.log}`);
      return (await this.status()).ready;
    };
    return until(`${this.name} to be ready`, isReady, "missed deadline");
  }

  /** What the shell prints. It needs no token, because it uses the node's socket. */
  sql(script, mode = "list") {
    return tidegate("sql", `unix:${this.dir}/local.sock`, "--mode", mode, "-c", script);
  }
}
