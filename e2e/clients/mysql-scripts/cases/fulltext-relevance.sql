-- The relevance of phrases, groups, prefixes and repeated words.
CREATE TABLE f (id INT PRIMARY KEY, a TEXT, FULLTEXT (a))
=> ok
INSERT INTO f VALUES (1, 'the wall'), (2, 'quick stone wall'), (3, 'quick quiet fox'), (4, 'stone quick fox'), (5, 'dog'), (6, 'river'), (7, 'cloud')
=> 7 affected
SELECT id, MATCH (a) AGAINST ('"the wall"') FROM f WHERE MATCH (a) AGAINST ('"the wall"') ORDER BY id
=> '1' | '0.2960100471973419'
=> '2' | '0.2960100471973419'
SELECT id, MATCH (a) AGAINST ('stone stone') FROM f WHERE MATCH (a) AGAINST ('stone stone') ORDER BY id
=> '2' | '0.0590674914419651'
=> '4' | '0.0590674914419651'
SELECT id, MATCH (a) AGAINST ('"quick fox" stone') FROM f WHERE MATCH (a) AGAINST ('"quick fox" stone') ORDER BY id
=> '2' | '0.2960100471973419'
=> '4' | '0.7274270057678223'
SELECT id, MATCH (a) AGAINST ('qui*' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('qui*' IN BOOLEAN MODE) ORDER BY id
=> '2' | '0.0590674914419651'
=> '3' | '0.0590674914419651'
=> '4' | '0.0590674914419651'
SELECT id, MATCH (a) AGAINST ('wall (+quick +fox)' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('wall (+quick +fox)' IN BOOLEAN MODE) ORDER BY id
=> '1' | '0.2960100471973419'
=> '2' | '0.2960100471973419'
=> '3' | '0.43141695857048035'
=> '4' | '0.43141695857048035'
SELECT id, MATCH (a) AGAINST ('stone +wall quick' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('stone +wall quick' IN BOOLEAN MODE) ORDER BY id
=> '1' | '0.2960100471973419'
=> '2' | '0.7274270057678223'
SELECT id, MATCH (a) AGAINST ('"ox quick fox"' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('"ox quick fox"' IN BOOLEAN MODE) ORDER BY id
=> '4' | '0.43141695857048035'
SELECT id, MATCH (a) AGAINST ('stone -(+stone +fox)' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('stone -(+stone +fox)' IN BOOLEAN MODE) ORDER BY id
=> '2' | '0.0590674914419651'
-- Words that InnoDB skips or takes for one, and terms before a bracket.
SELECT id, MATCH (a) AGAINST ('stone (+dog +river +stone)' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('stone (+dog +river +stone)' IN BOOLEAN MODE) ORDER BY id
=> '2' | '0.2960100471973419'
=> '4' | '0.2960100471973419'
SELECT id, MATCH (a) AGAINST ('(-river) river' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('(-river) river' IN BOOLEAN MODE) ORDER BY id
=> '6' | '0.7141907215118408'
SELECT id, MATCH (a) AGAINST ('"quick none wall" wall' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('"quick none wall" wall' IN BOOLEAN MODE) ORDER BY id
=> '1' | '0.2960100471973419'
=> '2' | '0.2960100471973419'
SELECT id, MATCH (a) AGAINST ('wall wall*' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('wall wall*' IN BOOLEAN MODE) ORDER BY id
=> '1' | '0.0590674914419651'
=> '2' | '0.0590674914419651'
SELECT id, MATCH (a) AGAINST ('+dog (river)' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('+dog (river)' IN BOOLEAN MODE) ORDER BY id
=> '5' | '0.7141907215118408'
=> '6' | '0.7141907215118408'
SELECT id, MATCH (a) AGAINST ('-quick (fox)' IN BOOLEAN MODE) FROM f WHERE MATCH (a) AGAINST ('-quick (fox)' IN BOOLEAN MODE) ORDER BY id
=> '3' | '0.2960100471973419'
=> '4' | '0.2960100471973419'
