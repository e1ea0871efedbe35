// Moves 30 between two accounts with the native client, and prints the error if there is one: node transfer.js URL WAY
import Database from "libsql";

const [url, way] = process.argv.slice(2);
const ADD = "UPDATE acct SET eur = eur + ? WHERE id = ?";
const db = new Database(url);
const early = db.prepare(ADD);
const WAYS = {
  inside() {
    db.prepare(ADD).run(-30, 1);
    db.prepare(ADD).run(30, 2);
  },
  before() {
    early.run(-30, 1);
    early.run(30, 2);
  },
  second() {
    db.prepare(ADD).run(-30, 1);
    early.run(30, 2);
  },
  ignoring() {
    for (const step of [() => early.run(-30, 1), () => early.run(15, 2), () => db.prepare(ADD).run(15, 2)]) {
      try {
        step();
      } catch (error) {
        console.log(error.message);
      }
    }
  },
};
try {
  db.transaction(WAYS[way])();
} catch (error) {
  console.log(error.message);
}
early.run(1, 3);
db.close();
