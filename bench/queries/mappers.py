"""Statements in the forms that object mappers send. A value in braces is bound to a parameter.

Each statement finds about as many rows in a table of any size. A write changes no value.
"""

from shapes import MOMENT, Schema, series


def pairs(form: str, separator: str = " OR ", count: int = 200) -> str:
    return separator.join(form % (3 * i, i % 4) for i in range(1, count + 1))


KEYS = "(post = {%d} AND tag = {%d})"
ROWS = pairs("({%d}, {%d})", ", ", 20)
RANKED = "SELECT id, author, row_number() OVER (PARTITION BY author ORDER BY created DESC) AS n FROM post"

BLOG = Schema(
    "blog",
    f"""
    CREATE TABLE author(id INTEGER PRIMARY KEY, email TEXT NOT NULL UNIQUE, name TEXT COLLATE NOCASE, team INT);
    CREATE TABLE post(id INTEGER PRIMARY KEY, author INT NOT NULL, slug TEXT NOT NULL UNIQUE, token TEXT, parent INT,
        created TEXT NOT NULL, published TEXT, deleted TEXT, code INT, score INT, pinned BOOL NOT NULL);
    CREATE TABLE label(post INT NOT NULL, tag INT NOT NULL, weight INT, PRIMARY KEY (post, tag));
    CREATE TABLE vote(post INT, tag INT, weight INT, PRIMARY KEY (post, tag)) WITHOUT ROWID;
    CREATE TABLE link(id INTEGER PRIMARY KEY, post INT, tag INT, weight INT);
    CREATE TABLE item(tenant INT NOT NULL, id INT NOT NULL, weight INT, PRIMARY KEY (tenant, id));
    {series("{n} / 5")} INSERT INTO author SELECT i, i || '@example.org', i || ' name', i / 5 FROM s;
    {series("{n}")} INSERT INTO post SELECT i, (i + 4) / 5, i || '-post', iif(i % 2, 't' || i, NULL), nullif(i / 4, 0),
        {MOMENT}, iif(i > 3, {MOMENT}, NULL), iif(i % 9, NULL, 'yes'), i, i % 100, i < 5 FROM s;
    {series("{n}")} INSERT INTO label SELECT i / 4, i % 4, i % 7 FROM s;
    INSERT INTO vote SELECT * FROM label;
    INSERT INTO link SELECT NULL, post, iif(post > 9, post, tag), weight FROM label;
    INSERT INTO item SELECT tag, post, weight FROM label;
    CREATE INDEX author_name ON author(name);
    CREATE INDEX author_team ON author(team);
    CREATE INDEX author_lower ON author(lower(email));
    CREATE INDEX post_author ON post(author);
    CREATE INDEX post_parent ON post(parent);
    CREATE INDEX post_created ON post(created);
    CREATE INDEX post_published ON post(published);
    CREATE INDEX post_pinned ON post(pinned);
    CREATE UNIQUE INDEX post_token ON post(token) WHERE token IS NOT NULL;
    CREATE INDEX post_code ON post(code) WHERE deleted IS NULL;
    CREATE INDEX link_post ON link(post);
    CREATE INDEX link_tag ON link(tag);
    """,
    {
        "pairs of a primary key": f"SELECT * FROM label WHERE {pairs(KEYS)}",
        "pairs WITHOUT ROWID": f"SELECT * FROM vote WHERE {pairs(KEYS)}",
        "pairs of two indexes": f"SELECT * FROM link WHERE {pairs(KEYS)}",
        "pairs and a filter": f"SELECT * FROM label WHERE ({pairs(KEYS)}) AND weight > {{2}}",
        "pairs of few tenants": "SELECT * FROM item WHERE " + pairs("(id = {%d} AND tenant = {%d})"),
        "pairs in order": f"SELECT * FROM label WHERE {pairs(KEYS, count=20)} ORDER BY post, tag",
        "pairs in an UPDATE": f"UPDATE label SET weight = weight WHERE {pairs(KEYS)}",
        "rows in VALUES": f"SELECT * FROM label WHERE (post, tag) IN (VALUES {ROWS})",
        "rows in a list": f"SELECT * FROM label WHERE (post, tag) IN ({ROWS})",
        "rows in a subquery": "SELECT * FROM label WHERE (post, tag) IN (SELECT post, tag FROM link WHERE id < {9})",
        "row in an UPDATE": "UPDATE label SET weight = weight WHERE (post, tag) = ({5}, {1})",
        "list within a tenant": "SELECT * FROM item WHERE tenant = {1} AND id IN ({5}, {6}, {7})",
        "subquery within a tenant": "SELECT * FROM item WHERE tenant = {1} AND id IN "
        "(SELECT id FROM post WHERE author = {5})",
        "last of a tenant": "SELECT max(id) FROM item WHERE tenant = {1}",
        "optional unique column": "SELECT * FROM post WHERE token = {'none'} LIMIT {1}",
        "list of an optional column": "SELECT * FROM post WHERE token IN ({'t77'}, {'t79'})",
        "UPDATE by an optional column": "UPDATE post SET score = score WHERE token = {'t77'}",
        "soft deletion": "SELECT * FROM post WHERE post.deleted IS NULL AND post.code = {77}",
        "key and IN": "SELECT * FROM author WHERE id = {5} AND id IN (SELECT author FROM post)",
        "key and NOT IN": "SELECT * FROM author WHERE id = {5} AND id NOT IN (SELECT author FROM post)",
        "key and EXISTS": "SELECT * FROM author a WHERE id = {5} AND EXISTS "
        "(SELECT {1} FROM post WHERE author = a.id LIMIT 1)",
        "key and NOT EXISTS": "SELECT * FROM author a WHERE team = {5} AND NOT EXISTS "
        "(SELECT 1 FROM post WHERE author = a.id AND score = {3})",
        "relation filter": "SELECT id FROM main.post WHERE (main.post.author) IN "
        "(SELECT t.id FROM main.author t WHERE t.team = {5} AND t.id IS NOT NULL) LIMIT {-1} OFFSET {0}",
        "filter on a LEFT JOIN": "SELECT p.id FROM post p LEFT JOIN author j ON (j.id) = (p.author) "
        "WHERE (j.email = {'5@example.org'} AND (j.id IS NOT NULL))",
        "cursor": "SELECT id FROM post WHERE created >= (SELECT created FROM post WHERE (id) = ({77})) "
        "ORDER BY created LIMIT {9} OFFSET {1}",
        "nested JSON": "SELECT id, (SELECT json_group_array(id) FROM (SELECT * FROM post WHERE author = a.id "
        "ORDER BY id LIMIT {3})) FROM author a WHERE team = {5}",
        "eager page": "SELECT a.id, p.id FROM (SELECT id FROM author ORDER BY id LIMIT {9}) a "
        "LEFT JOIN post p ON a.id = p.author ORDER BY a.id",
        "page of a join": "SELECT p.id, a.name FROM post p JOIN author a ON (p.author = a.id) "
        "ORDER BY p.created DESC LIMIT 9",
        "page of distinct ids": "SELECT DISTINCT a.id FROM author a LEFT JOIN post p ON p.author = a.id "
        "ORDER BY a.id LIMIT {9}",
        "page with counts": "SELECT a.id, count(p.id) FROM author a LEFT JOIN post p ON p.author = a.id "
        "GROUP BY a.id ORDER BY a.id LIMIT 9",
        "batch": "SELECT * FROM post WHERE id > {77} ORDER BY id LIMIT {9}",
        "list in order": "SELECT * FROM post WHERE author IN ({5}, {6}) ORDER BY id DESC LIMIT {20}",
        "list in JSON": "SELECT * FROM post WHERE id IN (SELECT value FROM json_each({'[5,6]'}))",
        "value or NULL": "SELECT id FROM post WHERE (parent IN ({5}, {6}) OR parent IS NULL)",
        "IS a value": "SELECT id FROM post WHERE parent IS {5}",
        "either column": "SELECT id FROM post WHERE slug = {'5-post'} OR author = {9}",
        "flag": "SELECT id FROM post WHERE pinned = TRUE",
        "lower case": "SELECT id FROM author WHERE LOWER(author.email) = LOWER({'5@Example.org'})",
        "NULLS LAST": "SELECT * FROM post ORDER BY published ASC NULLS LAST LIMIT {9}",
        "NULLS FIRST": "SELECT id FROM post ORDER BY published DESC NULLS FIRST LIMIT {9}",
        "NULLS LAST without NULLs": "SELECT * FROM post ORDER BY created NULLS LAST LIMIT {9}",
        "latest by an optional column": "SELECT * FROM post ORDER BY published DESC, score LIMIT {9}",
        "earliest by an optional column": "SELECT * FROM post ORDER BY published, score LIMIT {9}",
        "one partition": f"SELECT * FROM ({RANKED}) WHERE author = {{5}} AND n <= {{3}}",
        "bound GLOB": "SELECT id FROM post WHERE slug GLOB {'77-*'}",
        "bound LIKE": "SELECT id FROM author WHERE name LIKE {'77 %'} ESCAPE '\\'",
        "ancestors": "WITH RECURSIVE up(id) AS (SELECT {777} UNION ALL SELECT parent FROM post JOIN up USING (id)) "
        "SELECT * FROM up",
        "UPDATE by a subquery": "UPDATE post SET score = score WHERE id IN "
        "(SELECT id FROM post WHERE author = {5} ORDER BY id LIMIT {2})",
    },
)
