"""Generates full-text searches from InnoDB's whole grammar, with their relevance and their order."""

from collections.abc import Iterator
from random import Random

WORDS = ["apple", "apply", "banana", "cherry", "damson", "elder", "fig", "grape", "Grape", "haw", "the", "ox"]
SIGNS = ["", "", "", "+", "+", "-", ">", "<", "~"]
MISTAKES = ["++{}", "{} +", "{}**", "{}@3", "({}", "{})", '"{}', "*{}", "{} *", "+-{}", "%{}%", "+ {}", "{} ()"]
ROWS = 14


def text(draw: Random, most: int) -> str:
    return " ".join(draw.choices(WORDS, k=draw.randint(1, most)))


def term(draw: Random, words: Iterator[str], depth: int) -> str:
    word, other = next(words, "absent"), next(words, "missing")
    forms = [word] * 5 + [f"{word[:4]}*", f'"{word} {other}"', f'"{word} {other}" @{draw.randint(1, 6)}']
    forms.append(f"{word}.{other}")
    is_group = depth < 2 and draw.random() < 0.2
    return draw.choice(SIGNS) + (f"({terms(draw, words, depth + 1)})" if is_group else draw.choice(forms))


def terms(draw: Random, words: Iterator[str], depth: int = 0) -> str:
    return " ".join(term(draw, words, depth) for _ in range(draw.randint(1, 3)))


def search(draw: Random) -> str:
    """A search names no word twice, because InnoDB's relevance then depends on its caches."""
    words = iter(draw.sample(WORDS[1:8] + WORDS[9:], 10))
    kind = draw.random()
    if kind < 0.1:
        return f"'{draw.choice(MISTAKES).format(next(words))}' IN BOOLEAN MODE"
    if kind < 0.7:
        return f"'{terms(draw, words)}' IN BOOLEAN MODE"
    wanted = draw.choice(["{}", "{} {}", "{}, +{}", '"{} {}']).format(*words)
    return f"'{wanted}'" + draw.choice(["", " WITH QUERY EXPANSION"])


def myisam_case(draw: Random) -> list[str]:
    """MyISAM has no syntax errors. Its words have four letters or more, and its relevance is not InnoDB's."""
    words = [it for it in WORDS if len(it) > 3]
    rows = ", ".join(f"({at}, '{' '.join(draw.choices(words, k=3))}')" for at in range(1, ROWS + 1))
    statements = ["DROP TABLE IF EXISTS f", "CREATE TABLE f (id INT PRIMARY KEY, a TEXT, FULLTEXT (a)) ENGINE = MyISAM"]
    forms = [*MISTAKES, "{}-{}", "{}+{} -{}", "{}@{}.org", "+{} -{}", "+({} {}) {}", '"{} {}" {}*', "{} - {}"]
    searches = [draw.choice(forms).format(*draw.sample(words, 3)) for _ in range(12)]
    reads = [f"SELECT id FROM f WHERE MATCH (a) AGAINST ('{it}' IN BOOLEAN MODE) ORDER BY id" for it in searches]
    return [*statements, f"INSERT INTO f VALUES {rows}", *reads]


def case(draw: Random) -> list[str]:
    if draw.random() < 0.15:
        return myisam_case(draw)
    rows = ", ".join(f"({at}, '{text(draw, 2)}', '{text(draw, 5)}')" for at in range(1, ROWS + 1))
    statements = [
        "DROP TABLE IF EXISTS f, k",
        "CREATE TABLE k (id INT PRIMARY KEY)",
        "CREATE TABLE f (id INT PRIMARY KEY, a TEXT, b TEXT)",
        f"INSERT INTO f VALUES {rows}",
        "INSERT INTO k SELECT id FROM f",
        "ALTER TABLE f ADD FULLTEXT (a, b)",
    ]
    for _ in range(8):
        match = f"MATCH (a, b) AGAINST ({search(draw)})"
        statements.append(f"SELECT id, ROUND({match} * 1000) FROM f WHERE {match} ORDER BY id")
        statements.append(f"SELECT ROUND({match} * 1000) FROM f JOIN k USING (id) WHERE {match} LIMIT 2")
    return statements
