-- What dumps say around their tables: those of MySQL 8 with GTIDs, of MySQL 5.7 and of phpMyAdmin.
/*!50503 SET NAMES utf8mb4 */
=> ok
/*!40103 SET @OLD_TIME_ZONE=@@TIME_ZONE */
=> ok
/*!40103 SET TIME_ZONE='+00:00' */
=> ok
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */
=> ok
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */
=> ok
CREATE DATABASE /*!32312 IF NOT EXISTS*/ `tidegate` /*!40100 DEFAULT CHARACTER SET utf8mb4 */ /*!80016 DEFAULT ENCRYPTION='N' */
=> ok
START TRANSACTION
=> ok
CREATE TABLE `n` (`id` bigint(20) UNSIGNED NOT NULL, `big` bigint unsigned, `wide` decimal(65,30), `bits` bit(12),
  `k` varchar(9) CHARACTER SET latin1 COLLATE latin1_general_cs, CONSTRAINT `small` CHECK ((`id` < 9))) ENGINE=InnoDB
=> ok
INSERT INTO `n` VALUES (0,18446744073709551615,7000000001.000000000700000000000000000001,_binary '%{0FFF}','a'),(1,0,19.99,0x0001,'A')
=> 2 affected
ALTER TABLE `n` ADD PRIMARY KEY (`id`), ADD UNIQUE KEY `k` (`k`)
=> ok
COMMIT
=> ok
SELECT * FROM n ORDER BY id
=> '0' | '18446744073709551615' | '7000000001.000000000700000000000000000001' | x'0FFF' | 'a'
=> '1' | '0' | '19.990000000000000000000000000000' | x'0001' | 'A'

-- With --default-character-set=binary, text is sent and received in the character set of its column.
CREATE TABLE `t` (`id` int, `a` varchar(9), `e` enum('é','x'), `u` varchar(9) CHARACTER SET utf8mb4, KEY (`a`)) DEFAULT CHARSET=latin1
=> ok
CREATE TABLE `f` (`a` varchar(9)) DEFAULT CHARSET=cp1251
=> ok
/*!40101 SET NAMES binary */
=> ok
LOCK TABLES `t` WRITE
=> ok
/*!40000 ALTER TABLE `t` DISABLE KEYS */
=> ok
INSERT INTO `t` VALUES (1,'%{E980}','%{E9}','é'),(2,'é','x','ж'),(3,'','x','')
=> 3 affected
/*!40000 ALTER TABLE `t` ENABLE KEYS */
=> ok
UNLOCK TABLES
=> ok
SELECT * FROM t ORDER BY id
=> '1' | x'E980' | x'E9' | 'é'
=> '2' | 'é' | 'x' | 'ж'
=> '3' | '' | 'x' | ''
SELECT id FROM t WHERE a = '%{C980}' AND a LIKE '%{E9}_' OR a IN ('é', 'x') ORDER BY id
=> '1'
=> '2'
INSERT INTO f VALUES ('abc')
=> 1 affected
INSERT INTO f VALUES ('é')
=> 1 affected
=! error 1235
SET NAMES utf8mb4
=> ok
INSERT INTO f VALUES ('ж')
=> 1 affected
INSERT INTO t (id, a) VALUES (4, 0xE9), (5, 'é')
=> 2 affected
SELECT *, HEX(a), LENGTH(a), CAST(a AS BINARY) FROM t ORDER BY id
=> '1' | 'é€' | 'é' | 'é' | 'E980' | '2' | x'E980'
=> '2' | 'Ã©' | 'x' | 'ж' | 'C3A9' | '2' | 'é'
=> '3' | '' | 'x' | '' | '' | '0' | ''
=> '4' | 'é' | NULL | NULL | 'E9' | '1' | x'E9'
=> '5' | 'é' | NULL | NULL | 'E9' | '1' | x'E9'
SET character_set_results = binary
=> ok
SELECT a FROM f WHERE a = 'ж'
=> x'E6'
=! error 1235
SET NAMES utf8mb4
=> ok

-- The usual repair of UTF-8 that was stored in a latin1 column.
DELETE FROM t WHERE id <> 2
=> 4 affected
ALTER TABLE t MODIFY a VARBINARY(9)
=> ok
ALTER TABLE t MODIFY a VARCHAR(9) CHARACTER SET utf8mb4
=> ok
SELECT a FROM t
=> 'é'
/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */
=> ok
/*!40101 SET SQL_MODE=@OLD_SQL_MODE */
=> ok
