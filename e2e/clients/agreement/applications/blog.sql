-- A publishing system, with pairs of names and values, tags, and trees.
CREATE TABLE author (id INTEGER PRIMARY KEY, handle TEXT NOT NULL COLLATE NOCASE UNIQUE, email TEXT, karma INT NOT NULL);
CREATE INDEX author_email ON author (lower(email));
CREATE TABLE post (id INTEGER PRIMARY KEY, author_id INT REFERENCES author, parent_id INT REFERENCES post, slug TEXT NOT NULL, status TEXT NOT NULL, published_at DATETIME, score INT);
CREATE INDEX post_listing ON post (status, published_at DESC, id);
CREATE INDEX post_slug ON post (slug);
CREATE INDEX post_thread ON post (coalesce(parent_id, id));
CREATE INDEX post_heat ON post (abs(score)) WHERE published_at IS NOT NULL;
CREATE TABLE post_field (id INTEGER PRIMARY KEY, post_id INT NOT NULL REFERENCES post, name TEXT, content TEXT);
CREATE INDEX post_field_post ON post_field (post_id);
CREATE INDEX post_field_name ON post_field (name, length(content));
CREATE TABLE tag (id INTEGER PRIMARY KEY, label TEXT NOT NULL, uses INT NOT NULL);
CREATE UNIQUE INDEX tag_label ON tag (lower(label));
CREATE TABLE tagging (post_id INT NOT NULL REFERENCES post, tag_id INT NOT NULL REFERENCES tag, position INT, PRIMARY KEY (post_id, tag_id));
CREATE INDEX tagging_tag ON tagging (tag_id, position);
CREATE TABLE visit (post_id INT REFERENCES post, referrer TEXT, visited_at DATETIME NOT NULL);
CREATE INDEX visit_post ON visit (post_id, visited_at);
