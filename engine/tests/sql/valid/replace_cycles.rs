//! REPLACE in a table to which the actions of its foreign keys lead back.

use super::Twins;

const TAGS: &str = "
    CREATE TABLE tag(id INTEGER PRIMARY KEY, name UNIQUE, links DEFAULT 1);
    CREATE TABLE link(tag REFERENCES tag(name) ON DELETE CASCADE);
    CREATE TABLE signal(name);
    CREATE TRIGGER relays AFTER INSERT ON signal BEGIN REPLACE INTO tag (name) VALUES (new.name); END;
    INSERT INTO tag (name) VALUES ('x'), ('y'), ('z');
    INSERT INTO link VALUES ('x');";

const REPLACES: &str = "REPLACE INTO tag (id, name) VALUES (4, 'x')
    UPDATE OR REPLACE tag SET name = 'x' WHERE id = 2
    INSERT INTO signal VALUES ('x')";

#[test]
fn a_replace_whose_actions_could_duplicate_a_key_is_refused() {
    for body in [
        "INSERT INTO tag (id, name) VALUES (9, old.tag)",
        "UPDATE tag SET name = old.tag WHERE id = 3",
    ] {
        let mut twins = Twins::with(TAGS);
        twins.run(&format!(
            "CREATE TRIGGER keeps AFTER DELETE ON link BEGIN {body}; END"
        ));
        twins.fail_with("replace_cycle", REPLACES);
        twins.same(
            "INSERT INTO tag (name) VALUES ('x') ON CONFLICT (name) DO UPDATE SET links = 2
            UPDATE OR REPLACE tag SET links = 3 WHERE id = 2
            SELECT * FROM tag",
        );
    }
    Twins::with("CREATE TABLE chain(id INTEGER PRIMARY KEY, prior UNIQUE DEFAULT 1 REFERENCES chain ON DELETE SET DEFAULT)")
        .fail_with("replace_cycle", "REPLACE INTO chain VALUES (1, 1)");
}

#[test]
fn a_replace_beside_counters_tombstones_and_trees_is_not_refused() {
    let mut twins = Twins::with(TAGS);
    twins.run(
        "CREATE TRIGGER counts AFTER DELETE ON link BEGIN UPDATE tag SET links = links - 1 WHERE name = old.tag; END;
        CREATE TRIGGER buries AFTER DELETE ON tag BEGIN INSERT INTO tag (name) VALUES ('was ' || old.name); END;
        CREATE TABLE tree(id INTEGER PRIMARY KEY, up REFERENCES tree ON DELETE CASCADE, twin UNIQUE REFERENCES tree ON DELETE SET NULL);
        INSERT INTO tree VALUES (1, NULL, NULL), (2, 1, NULL), (3, NULL, 1)",
    );
    twins.same(REPLACES);
    twins.same("REPLACE INTO tree (id) VALUES (1)\nSELECT * FROM tag\nSELECT * FROM tree");
}
