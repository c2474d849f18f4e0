export const wideColumns = Array.from({ length: 40 }, (_, index) => `c${index} VARCHAR(60)`).join(", ");

/** The settings that `workload` needs. */
export const workloadSettings = {
  innodb_strict_mode: "OFF",
  innodb_default_row_format: "compact",
  system_versioning_alter_history: "KEEP",
};

/** Statements of many kinds, whose replay must give exactly what the cluster has. */
export const workload = `USE shop;
CREATE EVENT cleanup ON SCHEDULE EVERY 1 DAY DO DELETE FROM item WHERE id < 0;
CREATE TABLE wide (id INT PRIMARY KEY, ${wideColumns}) CHARSET utf8mb4; INSERT INTO wide (id, c39) VALUES (1, '😀');
CREATE TABLE \`a\`\`b\` (id INT AUTO_INCREMENT PRIMARY KEY, f FLOAT, j JSON, g POINT, b BLOB, t TEXT, u INET6,
  at TIMESTAMP(6) DEFAULT NOW(6), v DOUBLE AS (f * 2) VIRTUAL, UNIQUE (b), FULLTEXT (t));
INSERT INTO \`a\`\`b\` (f, j, g, b, t, u) VALUES (1.1, '{}', POINT(1, 2), x'00ff0d0a', 'a\\r\\nb', '::1');
CREATE TABLE past (id INT PRIMARY KEY, n INT) WITH SYSTEM VERSIONING; INSERT INTO past VALUES (1, 1);
UPDATE past SET n = 2; ALTER TABLE past ADD m INT; UPDATE past SET m = 1;
CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2; INSERT INTO parts VALUES (1), (2);
CREATE TABLE child (id INT PRIMARY KEY, item INT REFERENCES item (id) ON DELETE CASCADE);
CREATE TRIGGER added AFTER INSERT ON item FOR EACH ROW INSERT INTO child VALUES (NEW.id, NEW.id);
INSERT INTO item (id) VALUES (50), (51); DELETE FROM item WHERE id = 50;
CREATE SEQUENCE counter NOCACHE; DO NEXTVAL(counter); CREATE VIEW items AS SELECT id FROM item;
CREATE FUNCTION twice (n INT) RETURNS INT DETERMINISTIC RETURN n /* a comment */ * 2;
CREATE TABLE selected (PRIMARY KEY (id)) AS SELECT id FROM item; RENAME TABLE selected TO renamed;
BEGIN; INSERT INTO parts VALUES (3); SAVEPOINT s; INSERT INTO parts VALUES (4); ROLLBACK TO s; COMMIT;
CREATE USER web IDENTIFIED BY 'web-password'; GRANT SELECT ON shop.* TO web; CREATE ROLE reader; GRANT reader TO web;
ALTER USER root@localhost ACCOUNT LOCK; ALTER USER root@localhost ACCOUNT UNLOCK; TRUNCATE renamed; OPTIMIZE TABLE parts`;
