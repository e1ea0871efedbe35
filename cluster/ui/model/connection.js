// The page's way into the cluster: one node at a time, which relays to the others.
//
// When that node stops answering, the page moves to another one. A request is never sent twice: only the caller
// knows whether that is harmless.

/** @import { Database, Session, Shard, Usage } from "../types.js" */

const TOKEN_KEY = "tidegate-token";
const SESSION_MS = 4000;
/** Requests at a node that the page has left may take so long to end. One that hangs would never answer them. */
const ABANDONED_MS = 10_000;
/** Longer than the relay waits, so that its answer arrives. */
const QUERY_MS = 8000;

/** A request that failed. `status` is 0 if no answer of a node arrived. */
export class RequestError extends Error {
  /**
   * @param {number} status
   * @param {string} message
   * @param {string} [code]
   */
  constructor(status, message, code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** The address of the page without `/ui/`: a proxy may have put a path before it. */
const HOME = new URL("..", location.href).href.replace(/\/$/, "");

/** The named database that the page is for; null for `default`. */
export const DATABASE =
  new URLSearchParams(location.search)
    .get("database")
    ?.toLowerCase()
    .replace(/^default$/, "") || null;
/** The shard that the page is for, if it is not that of its database or its node. */
const SHARD = new URLSearchParams(location.search).get("shard");
const PREFIX = DATABASE ? `/db/${encodeURIComponent(DATABASE)}` : "";
/** Statements and the change feed find their shard by themselves. */
const CALL_PREFIX = PREFIX || (SHARD ? `/shard/${encodeURIComponent(SHARD)}` : "");

export class Connection {
  #base = HOME;
  #hasMovedToWitness = false;
  #requests = new AbortController();
  /** Where browsers reach the other nodes, by name. @type {Map<string, string>} */
  origins = new Map();
  /** @type {Session | null} */
  session = null;

  constructor() {
    // The back/forward cache keeps a page with its rows, also when another page of the tab has signed out since.
    const shownFor = this.#token;
    addEventListener("pageshow", () => {
      if (this.#token === shownFor) return;
      document.body.replaceChildren();
      location.reload();
    });
  }

  /** All pages of a tab share it, so no page keeps a copy. */
  get #token() {
    return sessionStorage.getItem(TOKEN_KEY);
  }

  get hasToken() {
    return this.#token !== null;
  }

  /** Keeps the token for this tab, and starts afresh, so that nothing of the last user stays. @param {string | null} token */
  signIn(token) {
    if (token === null) sessionStorage.removeItem(TOKEN_KEY);
    else sessionStorage.setItem(TOKEN_KEY, token);
    location.reload();
  }

  /** Why this user cannot give commands; false if they can. */
  get lacksAdmin() {
    const role = this.session?.user.role;
    return role !== "admin" && `This needs the role admin; your token has the role ${role}.`;
  }

  /** Asks the node who it is and whom it knows, and looks for another one if it does not answer. */
  async refresh() {
    const ask = () => this.post("/ui/api/session", {}, AbortSignal.timeout(SESSION_MS));
    /** @type {Session} */
    const session = await ask().catch(async (/** @type {RequestError} */ error) => {
      if (error.code === "TIDEGATE_FORBIDDEN" && !DATABASE) await this.#selectOwn();
      if ((error.status > 0 && error.status < 500) || !(await this.#moveOn(false))) throw error;
      return ask();
    });
    for (const { name, origin } of session.peers) if (origin) this.origins.set(name, origin);
    this.session = session;
    if (this.#hasMovedToWitness) void this.#moveOn(true);
    return session;
  }

  /**
   * Asks any node for something that changes nothing.
   * @param {string} node
   * @param {string} call
   * @param {object} [body]
   */
  query(node, call, body = {}) {
    return this.post(pathOf(node, call), body, AbortSignal.timeout(QUERY_MS));
  }

  /**
   * Has any node do something.
   * @param {string} node
   * @param {string} call
   * @param {object} [body]
   */
  command(node, call, body = {}) {
    return this.post(pathOf(node, call), body).catch((/** @type {RequestError} */ error) => {
      if (error.status === 0 || error.code === "unreachable") error.message += " The command may have taken effect.";
      throw error;
    });
  }

  /**
   * @param {string} path
   * @param {object} body
   * @param {AbortSignal} [signal]
   * @returns {Promise<any>}
   */
  async post(path, body, signal = this.#requests.signal) {
    const request = { method: "POST", headers: this.#headers, body: JSON.stringify(body), signal };
    const node = this.session?.node ?? "The node";
    let response, text;
    try {
      const prefix = path.startsWith("/ui/") ? CALL_PREFIX : PREFIX;
      response = await fetch(this.#base + prefix + path, { ...request, redirect: "error" });
      text = await response.text();
    } catch {
      throw new RequestError(0, `${node} did not answer.`);
    }
    return answerOf(response, text);
  }

  /**
   * Gets an answer that is read as it arrives.
   * @param {string} path
   * @param {AbortSignal} signal
   */
  stream(path, signal) {
    const either = AbortSignal.any([signal, this.#requests.signal]);
    return fetch(this.#base + PREFIX + path, { headers: this.#headers, signal: either, redirect: "error" });
  }

  /**
   * Lists those that the token covers.
   * @returns {Promise<{databases: Database[], silent_shards?: string[], answerer: string}>}
   */
  databases() {
    return this.#get("/admin/v1/databases");
  }

  /** Gets the totals, which opens no database. @returns {Promise<{databases: Usage[], complete: boolean}>} */
  usage() {
    return this.#get("/admin/v1/databases/usage");
  }

  /**
   * Gets the files that a database has recorded, the latest last.
   * @param {string} name
   * @returns {Promise<{files: {name: string, state: string}[]}>}
   */
  migrations(name) {
    return this.#get(`/admin/v1/databases/migrations?${new URLSearchParams({ name })}`);
  }

  /** None for a token without `default`. @returns {Promise<Shard[]>} */
  async shards() {
    const status = await this.#get("/status?shards").catch((/** @type {RequestError} */ error) => {
      if (error.status !== 403) throw error;
    });
    return status?.shards ?? [];
  }

  /** @param {string} path */
  async #get(path) {
    const request = { headers: this.#headers, signal: AbortSignal.timeout(QUERY_MS) };
    const response = await fetch(this.#base + path, { ...request, redirect: "error" });
    // Behind a proxy, each request may be answered by another node.
    const answerer = response.headers.get("tidegate-node") ?? this.session?.node;
    return { ...answerOf(response, await response.text()), answerer };
  }

  /** A token without `default` begins in the first of its own databases. */
  async #selectOwn() {
    const first = (await this.databases().catch(() => null))?.databases.find(({ state }) => state === "live");
    if (first) location.replace(`?${new URLSearchParams({ database: first.name })}#databases`);
  }

  get #headers() {
    return this.#token === null ? undefined : { authorization: `Bearer ${this.#token}` };
  }

  /**
   * From the browser an address may lead to something else than the node. The token goes only to this cluster.
   * @param {boolean} needsRows A witness will not do.
   */
  async #moveOn(needsRows) {
    const probe = async (/** @type {string} */ base) => {
      const response = await fetch(`${base}/ui/identity`, {
        signal: AbortSignal.timeout(SESSION_MS),
        redirect: "error",
      });
      const { cluster_id, role } = await response.json();
      const isWitness = role === "witness";
      if (!cluster_id || cluster_id !== this.session?.cluster_id || (needsRows && isWitness)) throw new Error("unfit");
      return { base, isWitness };
    };
    const from = this.#base;
    const others = [...new Set([HOME, ...this.origins.values()])].filter((base) => base !== from);
    const found = await Promise.any(others.map(probe)).catch(() => null);
    if (!found || this.#base !== from) return this.#base !== from;
    const left = this.#requests;
    setTimeout(() => left.abort(), ABANDONED_MS);
    [this.#base, this.#hasMovedToWitness, this.#requests] = [found.base, found.isWitness, new AbortController()];
    return true;
  }
}

/**
 * @param {string} node
 * @param {string} call
 */
const pathOf = (node, call) => `/ui/api/nodes/${encodeURIComponent(node)}/${call}`;

/**
 * Returns a node's answer, or throws its error. A node's errors are JSON, unlike those of a proxy.
 * @param {Response} response
 * @param {string} text
 */
function answerOf({ ok, status }, text) {
  const answer = parse(text);
  if (ok && answer) return answer;
  if (!answer && status > 501) throw new RequestError(0, `A proxy got no answer from a node (HTTP ${status}).`);
  throw new RequestError(status, answer?.message ?? `The node answered HTTP ${status}.`, answer?.code);
}

/** @param {string} text */
function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
