// Nodes without tokens, and pages whose name resolves to such a node. Chromium is told that `*.test` is the node.
// A node that is still busy with the previous copy answers 503, so such a request is repeated.

import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { launch, open } from "../support/browser.js";
import { Cluster, tidegate } from "../support/nodes.js";

const cluster = new Cluster(2);
const [secured, plain] = cluster.nodes;
const tokens = {};
let browser;

before(async () => {
  const file = join(cluster.dir, "tokens");
  for (const role of ["read", "admin"])
    tokens[role] = (await tidegate("token", "create", role, "--role", role, "--file", file)).trim();
  secured.start("--role", "primary", "--tokens-file", file);
  plain.start("--role", "replica", "--origin", "http://listed.test:18080");
  [browser] = await Promise.all([
    launch("--no-proxy-server", `--host-resolver-rules=MAP *.test ${plain.host}`),
    cluster.ready(),
  ]);
});
after(() => Promise.all([browser?.close(), cluster.remove()]));

/** Unlike `fetch`, it sends these headers and no others. */
async function statusOf(method, url, headers) {
  const [response] = await once(request(url, { method, headers }).end(), "response");
  await once(response.resume(), "end");
  return response.statusCode === 503 ? statusOf(method, url, headers) : response.statusCode;
}

test("a page under a name that the node does not know reads nothing", async (t) => {
  const statuses = async (name) => {
    const page = await open(t, browser, `http://${name}:18080/version`);
    return page.evaluate(async () => {
      const disguise = { "user-agent": "curl/8", "accept-language": "", range: "bytes=0-" };
      const asked = ["/admin/v1/copy", "/admin/v1/activity", "/status"].flatMap((path) => [
        [path, {}],
        [path, { headers: disguise, referrerPolicy: "no-referrer", cache: "no-store" }],
      ]);
      asked.push(["/v2/pipeline", { method: "POST", body: '{"requests": []}' }]);
      const found = new Set();
      for (const [path, options] of asked) {
        let response;
        do {
          response = await fetch(path, options);
          await response.arrayBuffer();
        } while (response.status === 503);
        found.add(response.status);
      }
      return [...found];
    });
  };
  assert.deepEqual(await statuses("rebound.test"), [403]);
  assert.deepEqual(await statuses("listed.test"), [200]);
  assert.deepEqual(await statuses(plain.host), [200]);
});

test("programs, probes and the holders of tokens may use any name", async () => {
  const host = "tidegate.default.svc:8080";
  const browserLike = { host, "user-agent": "Mozilla/5.0", "accept-language": "en" };
  const encoding = { "accept-encoding": "gzip, deflate" };
  for (const [expected, node, path, headers] of [
    [200, plain, "/admin/v1/copy", { host, "user-agent": "curl/8.5.0" }],
    [200, plain, "/admin/v1/copy", { host, ...encoding, "user-agent": "python-requests/2.32" }],
    [200, plain, "/admin/v1/copy", { host, ...encoding, "accept-language": "*", "sec-fetch-mode": "cors" }],
    [200, plain, "/admin/v1/copy", { host, "user-agent": "Mozilla/5.0 (Linux) PowerShell/7.4" }],
    [200, plain, "/readyz", browserLike],
    [200, secured, "/admin/v1/copy", { ...browserLike, authorization: `Bearer ${tokens.admin}` }],
    [403, plain, "/admin/v1/copy", browserLike],
    [403, plain, "/admin/v1/copy", { host, ...encoding, "user-agent": "curl/8.5.0", "accept-language": "" }],
    [403, plain, "/admin/v1/copy", { host, "sec-fetch-site": "same-origin" }],
  ])
    assert.equal(await statusOf("GET", node.url + path, headers), expected, JSON.stringify(headers));
});

test("only an admin's page is admitted by a node without tokens that it has called through another", async () => {
  const page = { host: "db.example:18080", origin: "http://db.example:18080" };
  for (const [role, expected] of [
    ["read", 403],
    ["admin", 200],
  ]) {
    const headers = { ...page, authorization: `Bearer ${tokens[role]}` };
    assert.equal(await statusOf("POST", `${secured.url}/ui/api/nodes/n2/report`, headers), 200, role);
    assert.equal(await statusOf("POST", `${plain.url}/ui/api/session`, { origin: page.origin }), expected, role);
  }
});
