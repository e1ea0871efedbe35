-- SET NAMES latin1 converts text in both directions, and leaves bytes alone.
CREATE TABLE t (id INT, a VARCHAR(9), b VARBINARY(9), KEY (a), KEY (b))
=> ok
[l] connect charset=latin1
=> ok
[l] INSERT INTO t VALUES (1, '%{FC80}', '%{FC80}'), (2, '%{C3BC}', '%{C3BC}'), (3, _utf8mb4'%{C3BC}', _binary'%{FF}')
=> 3 affected
INSERT INTO t VALUES (4, 'ж', 'ж')
=> 1 affected
SELECT id, a, b FROM t ORDER BY id
=> '1' | 'ü€' | x'FC80'
=> '2' | 'Ã¼' | 'ü'
=> '3' | 'ü' | x'FF'
=> '4' | 'ж' | 'ж'
[l] SELECT id, a, b FROM t ORDER BY id
=> '1' | x'FC80' | x'FC80'
=> '2' | 'ü' | 'ü'
=> '3' | x'FC' | x'FF'
=> '4' | '?' | 'ж'
[l] SELECT id FROM t WHERE a = '%{DC80}' AND b = '%{FC80}' AND a LIKE '%{FC}_' AND b IN ('%{FC80}', 'x')
=> '1'
[l] SELECT '%{E9}' '%{E8}', UPPER('%{E9}'), LENGTH('%{E9}'), MD5('%{E9}'), CONCAT(b, '%{E9}') FROM t WHERE id = 3
=> x'E9E8' | x'C9' | '1' | '3406877694691ddd1dfb0aca54681407' | x'FFE9'
[l] SET @x = '%{E9}'
=> ok
[l] UPDATE t SET a = @x, b = CONCAT(b, '%{E9}') WHERE id = 1
=> 1 affected
[l] CREATE TABLE `%{E4}` (%{F6} ENUM('%{FC}') DEFAULT '%{FC}')
=> ok
[l] INSERT INTO %{E4} VALUES ()
=> 1 affected
SELECT ö, a, b FROM ä, t WHERE id = 1
=> 'ü' | 'é' | x'FC80E9'
[l] SET character_set_results = NULL
=> ok
[l] SELECT a FROM t WHERE id = 1
=> 'é'
