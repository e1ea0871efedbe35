-- A shop, with codes as keys, documents, and rows that are only marked as deleted.
CREATE TABLE region (code TEXT NOT NULL PRIMARY KEY, name TEXT NOT NULL, tax REAL);
CREATE INDEX region_code ON region (lower(code));
CREATE TABLE customer (id INTEGER PRIMARY KEY, email TEXT NOT NULL, region TEXT REFERENCES region, referrer_id INT REFERENCES customer, deleted_at DATETIME);
CREATE UNIQUE INDEX customer_email ON customer (lower(email)) WHERE deleted_at IS NULL;
CREATE INDEX customer_region ON customer (region COLLATE NOCASE, id DESC);
CREATE TABLE article (sku TEXT NOT NULL PRIMARY KEY, title TEXT NOT NULL, price REAL NOT NULL, stock INT, details JSON);
CREATE INDEX article_size ON article (json_extract(details, '$.n'));
CREATE INDEX article_initial ON article (substr(title, 1, 1), price);
CREATE INDEX article_available ON article (price DESC) WHERE stock > 0;
CREATE TABLE purchase (id INTEGER PRIMARY KEY, customer_id INT REFERENCES customer, status TEXT NOT NULL, placed_at DATETIME NOT NULL, discount REAL);
CREATE INDEX purchase_day ON purchase (date(placed_at), status);
CREATE INDEX purchase_customer ON purchase (customer_id, placed_at DESC);
CREATE INDEX purchase_open ON purchase (customer_id) WHERE status = 'open';
CREATE TABLE item (purchase_id INT NOT NULL REFERENCES purchase, sku TEXT NOT NULL REFERENCES article, quantity INT NOT NULL, price REAL NOT NULL, PRIMARY KEY (purchase_id, sku));
CREATE INDEX item_amount ON item (sku, quantity * price);
