// Two shards through one node.

import { after, before, test } from "node:test";

import { assertUsable, button, goTo, launch, NARROW, nodeCard, open, sees, submit } from "../support/browser.js";
import { Cluster, tidegate } from "../support/nodes.js";

const shards = [new Cluster(3, "a"), new Cluster(3, "b")];
const [a1, b1] = shards.map(({ nodes }) => nodes[0]);
const run = (...words) => tidegate(...words, "--url", a1.url);
let browser;

before(async () => {
  for (const node of shards.flatMap(({ nodes }) => nodes)) {
    node.start("--mode=managed", "--ack=1", "--lease=3s", `--peer=${node.name}=http://${node.host}:19070`);
  }
  [browser] = await Promise.all([launch(), ...shards.map((shard) => shard.ready())]);
  await run("db", "enable");
  await run("shard", "add", "s2", `http://${b1.host}:19070`);
  for (const [at, name] of ["blog", "crm", "shop", "wiki"].entries()) {
    await run("db", "create", name, `--shard=s${(at % 2) + 1}`);
    const writes = `INSERT INTO of_${name} VALUES (zeroblob(9000));`.repeat(3 ** (at + 1));
    await run("sql", "--database", name, "-c", `CREATE TABLE of_${name} (v); ${writes}`);
  }
});
after(() => Promise.all([browser?.close(), ...shards.map((shard) => shard.remove())]));

test("one node shows every shard, its nodes and its data, and names a silent one", async (t) => {
  const page = await open(t, browser, `${a1.url}/ui/#databases`);
  await sees(nodeCard(page, "Shard s2"), "3 of 3 nodes ready");
  await button(page, "Load").click();
  await sees(page.getByRole("table"), /wiki s2 .* blog s1/);
  await assertUsable(page, "shards");

  await nodeCard(page, "Shard s2").getByRole("link").click();
  await sees(page, "shard s2 · 3 nodes");
  await sees(nodeCard(page, "b3"), "Ready");
  await goTo(page, "Databases");
  await page.getByRole("link", { name: "wiki" }).click();
  await sees(page, "of_wiki");
  await submit(page, "INSERT INTO of_wiki VALUES (1)");
  await sees(page, "1 row changed");

  await page.goto(`${b1.url}/ui/#databases`);
  await sees(page, "shard s2 · 3 nodes");
  await sees(page, "4 named databases");

  await page.goto(`${a1.url}/ui/#databases`);
  await Promise.all(shards[1].nodes.map((node) => node.stop("SIGKILL")));
  await sees(page, "Shard s2 does not answer");
  await page.setViewportSize(NARROW);
  await assertUsable(page, "shards-narrow");
});
