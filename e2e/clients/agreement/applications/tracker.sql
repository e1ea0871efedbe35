-- An issue tracker, which refers to its lists of values by their texts.
CREATE TABLE account (id INTEGER PRIMARY KEY, login TEXT NOT NULL UNIQUE, real_name TEXT, is_enabled BOOLEAN NOT NULL, seen_at DATETIME);
CREATE UNIQUE INDEX account_login ON account (lower(login));
CREATE INDEX account_shown ON account (coalesce(real_name, login));
CREATE TABLE product (id INTEGER PRIMARY KEY, name TEXT NOT NULL COLLATE NOCASE UNIQUE, owner_id INT REFERENCES account, position INT);
CREATE INDEX product_position ON product (position, name);
CREATE TABLE state (name TEXT NOT NULL PRIMARY KEY, position INT NOT NULL, is_open BOOLEAN NOT NULL);
CREATE INDEX state_position ON state (position, name);
CREATE TABLE ticket (
    id INTEGER PRIMARY KEY, product_id INT NOT NULL REFERENCES product, assignee_id INT REFERENCES account,
    state TEXT NOT NULL REFERENCES state, summary TEXT NOT NULL, priority INT, estimate REAL, changed_at DATETIME NOT NULL
);
CREATE INDEX ticket_product ON ticket (product_id, state);
CREATE INDEX ticket_assignee ON ticket (assignee_id) WHERE assignee_id IS NOT NULL;
CREATE INDEX ticket_urgency ON ticket (coalesce(priority, 3) DESC, changed_at);
CREATE INDEX ticket_summary ON ticket (lower(summary));
CREATE TABLE remark (id INTEGER PRIMARY KEY, ticket_id INT NOT NULL REFERENCES ticket, author_id INT REFERENCES account, body TEXT, hours REAL);
CREATE INDEX remark_ticket ON remark (ticket_id, author_id, hours);
CREATE TABLE watcher (ticket_id INT NOT NULL REFERENCES ticket, account_id INT NOT NULL REFERENCES account, PRIMARY KEY (ticket_id, account_id)) WITHOUT ROWID;
CREATE INDEX watcher_account ON watcher (account_id);
