-- A small shop. An empty line separates the statements.
CREATE DATABASE app CHARACTER SET utf8mb4

USE app

CREATE USER app IDENTIFIED BY 'app-secret'

GRANT ALL ON app.* TO app

CREATE ROLE reporting

GRANT SELECT ON app.* TO reporting

GRANT reporting TO app

CREATE USER analyst IDENTIFIED BY 'analyst-secret'

GRANT SELECT ON app.* TO analyst

CREATE TABLE digit (n INT PRIMARY KEY)

INSERT INTO digit VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)

CREATE TABLE customer (
  id INT PRIMARY KEY,
  name VARCHAR(60) NOT NULL UNIQUE,
  town VARCHAR(40) CHARACTER SET latin1,
  tier ENUM('new', 'regular') NOT NULL DEFAULT 'new',
  profile JSON,
  photo BLOB,
  balance DECIMAL(12, 2) NOT NULL DEFAULT 0,
  modified TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6) ON UPDATE CURRENT_TIMESTAMP(6))

INSERT INTO customer (id, name, town, profile, photo)
SELECT 10 * a.n + b.n, CONCAT('O''Neil 🛒 ', a.n, b.n), 'Zürich', JSON_OBJECT('floor', a.n), REPEAT(x'00ff5c27', 50 * b.n)
FROM digit a, digit b

CREATE TABLE product (id INT PRIMARY KEY, description TEXT, price DECIMAL(6, 2) NOT NULL CHECK (price > 0), FULLTEXT (description))

INSERT INTO product SELECT n, CONCAT('teapot number ', n), n + 0.99 FROM digit

CREATE TABLE `order` (
  id BIGINT AUTO_INCREMENT PRIMARY KEY,
  customer INT NOT NULL,
  net DECIMAL(6, 2) NOT NULL,
  gross DECIMAL(8, 3) AS (net * 1.2) STORED,
  FOREIGN KEY (customer) REFERENCES customer (id))

-- This table has no key.
CREATE TABLE audit (logged DATETIME(6), note VARCHAR(40), weight DOUBLE)

CREATE TABLE cart (id INT PRIMARY KEY, changed DATETIME(6)) PARTITION BY HASH (id) PARTITIONS 3

CREATE TABLE list (id INT PRIMARY KEY, numbers TEXT NOT NULL)

CREATE TABLE job (id INT PRIMARY KEY, runs INT NOT NULL)

INSERT INTO job VALUES (1, 0)

CREATE DEFINER = app VIEW revenue AS SELECT customer, SUM(net) AS net FROM `order` GROUP BY customer

CREATE DEFINER = app FUNCTION price_of(item INT) RETURNS DECIMAL(6, 2) READS SQL DATA
RETURN (SELECT price FROM product WHERE id = item)

CREATE DEFINER = app PROCEDURE buy(buyer INT, note VARCHAR(40))
BEGIN
  UPDATE customer SET balance = balance - price_of(buyer % 10), tier = 'regular' WHERE id = buyer;
  INSERT INTO `order` (customer, net) VALUES (buyer, price_of(buyer % 10));
  REPLACE INTO cart VALUES (buyer, NOW(6));
  INSERT INTO audit VALUES (NOW(6), note, RAND());
END

CREATE DEFINER = app EVENT bookkeeping ON SCHEDULE EVERY 1 SECOND DO UPDATE job SET runs = runs + 1
