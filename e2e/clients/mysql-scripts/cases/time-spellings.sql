-- Unusual strings where a time is wanted.
SELECT TIME('1::2'), TIME('1\t02:00'), TIME('10 :11'), TIME('%{E28083}1:2'), TIME('2024-01-01 10:11.5')
=> '00:00:01' | '26:00:00' | '10:11:00' | NULL | '10:11:05'
SELECT ADDTIME('1', '000000101112'), ADDTIME('1', '1::2')
=> NULL | '00:00:02'
SELECT MICROSECOND(TIMESTAMP('20200102030405.12 UTC'))
=> '120000'
CREATE TABLE t (t TIME(6), m DATETIME)
=> ok
INSERT INTO t (t) VALUES ('1::2')
=> error 1292
INSERT INTO t (t) VALUES ('1%{C2A0}')
=> error 1292
INSERT INTO t (m) VALUES ('2024-01-01TT10:00')
=> error 1292
INSERT IGNORE INTO t (t) VALUES ('1234562038-01-19 03:14:07')
=> 1 affected
-- MySQL rounds this up, by its last digit.
INSERT INTO t (t) VALUES ('0.00000015')
=> 1 affected
SELECT @@warning_count
=> '1'
SELECT t FROM t
=> '00:00:00.000000'
=> '00:00:00.000000'
-- As in MySQL, an integer beyond the range is NULL without a warning.
INSERT INTO t (m) VALUES (FROM_UNIXTIME(9223372036854775807)), (FROM_UNIXTIME(18446744073709551615))
=> error 1292
=! 2 affected
