"""The arguments of calls: constants and columns of each kind. Lists are separated by semicolons."""

from random import Random


def listed(text: str) -> list[str]:
    return [item.strip() for item in text.replace("\n", ";").split(";") if item.strip()]


CONSTANTS = {
    "count": listed("0; 1; 1; 2; 2; 3; 4; 5; 7; 12; 31; -1; -2; -5; 1.5; 2.5; 2.5e0; '2'; '1.9'; '3x'"),
    "number": listed("""
        0; 1; -1; 7; 255; -128; 65536; 2147483648; 9223372036854775807; -9223372036854775808; 18446744073709551615
        0.0; 0.5; -2.5; 1.10; 0.001; 99.995; 1234567890123.45; 12345678901234567890.123456789; -0.000000001
        0e0; 1e0; 0.1e0; -3.5e0; 1e15; 1.5e-7; 1e100; '12'; ' 4.50'; '1e2'; '7 up'; TRUE"""),
    "text": listed(r"""
        ''; ' '; 'a'; 'A'; 'b'; ','; 'abc'; 'a,b,c'; 'Hello World'; '  pad  '; 'é'; 'Café crème'; 'straße'; '日本語'
        'a😀b'; 'it''s'; 'a\\b'; 'a\nb'; '50%'; 'soon'; '41'; x'6162'; _binary'Ab'; 'abc' COLLATE utf8mb4_bin"""),
    "date": listed("""
        '2024-02-29'; '2023-12-31'; '2021-01-03'; '1000-01-01'; '9999-12-31'; '1970-01-01 00:00:01'; '2024-3-8'
        '2024-03-31 23:59:59'; '2024-06-01T08:30:00'; '2020-01-02 03:04:05.678'; '1999-12-31 23:59:59.999999'
        '24-06-01'; '20240601'; 20240601; 20240601123045; DATE '2020-01-31'; TIMESTAMP '2020-05-06 07:08:09.5'
        '2023-02-30'; '2024-13-01'; '0000-00-00'; '2024-00-10'; '2024-06-01 later'"""),
    "time": listed("""
        '00:00:00'; '12:34:56'; '23:59:59.999999'; '00:00:01.5'; '-01:30:00'; '100:00:00'; '838:59:59'; '900:00:00'
        '1 02:03:04'; '10:30'; '10:61:00'; 123456; 45; TIME '08:15:00'; TIME '-00:00:00.25'"""),
    "json": listed("""
        '[]'; '{}'; '1'; 'null'; 'true'; '"a"'; '1.5'; '[1, 2, 3]'; '["a", ["b", 2], {"a": null}]'; '{"a": 1, "b": "x"}'
        '{"a": {"b": [1, 2]}, "c": "é"}'; '[18446744073709551615]'; '[1'"""),
}

# Name: kind, type, and the values that it may hold.
COLUMNS = {
    "c_tiny": ("count", "TINYINT", "0; 1; 2; 3; 6; -1; -3"),
    "c_int": ("number", "INT", "0; 1; -7; 42; 20240229; 2147483647; -2147483648"),
    "c_uint": ("number", "INT UNSIGNED", "0; 3; 1700000000; 4294967295"),
    "c_big": ("number", "BIGINT", "5; -1; 9007199254740993; 9223372036854775807; -9223372036854775807"),
    "c_ubig": ("number", "BIGINT UNSIGNED", "0; 9; 9223372036854775808; 18446744073709551615"),
    "c_price": ("number", "DECIMAL(6,2)", "0; 0.1; 2.5; -19.99; 9999.99"),
    "c_sum": ("number", "DECIMAL(15,2)", "0.01; 1001; 1234567890123.45; -9999999999999.99"),
    "c_wide": ("number", "DECIMAL(38,10)", "0; 1.5; -0.0000000001; 1234567890123456789012.0123456789"),
    "c_double": ("number", "DOUBLE", "0; 0.1; 2.5; -1234.5678; 1e20; 3e-9"),
    "c_float": ("number", "FLOAT", "0; 0.1; 1.5; -1234.56"),
    "c_bit": ("number", "BIT(8)", "1; 49; 65"),
    "c_year": ("number", "YEAR", "1999; 2024"),
    "c_text": ("text", "VARCHAR(40)", "''; 'a'; 'ABC'; 'a,b,c'; 'Café'; ' x '; '12'; '3.7 kg'; '日本語'"),
    "c_general": ("text", "VARCHAR(40) COLLATE utf8mb4_general_ci", "'a '; 'É'; 'hello'"),
    "c_bin": ("text", "VARCHAR(40) COLLATE utf8mb4_bin", "'a'; 'A'; 'é'; 'Hello'"),
    "c_bytes": ("text", "VARBINARY(40)", "''; 'abc'; '12'; x'610062'; x'c3a9'; x'ff01'"),
    "c_enum": ("text", "ENUM('b','a','10')", "'a'; 'b'; '10'"),
    "c_set": ("text", "SET('a','b','c')", "''; 'b'; 'a,c'"),
    "c_date": ("date", "DATE", "'2024-02-29'; '2021-01-01'; '1969-12-31'; '9999-12-31'"),
    "c_moment": ("date", "DATETIME", "'2024-01-31 00:00:00'; '2001-09-09 01:46:40'; '2023-12-31 23:59:59'"),
    "c_milli": ("date", "DATETIME(3)", "'2024-06-01 12:00:00'; '2020-02-29 23:59:59.5'; '1999-01-02 03:04:05.678'"),
    "c_stamp": ("date", "TIMESTAMP NULL", "'2024-03-31 01:30:00'; '2038-01-19 03:14:07'"),
    "c_written": ("date", "VARCHAR(40)", "'2024-02-29'; '2020-01-02 03:04:05'; '2020-01-02 03:04:05.25'; 'soon'"),
    "c_time": ("time", "TIME", "'00:00:00'; '13:14:15'; '-02:30:00'; '500:00:01'"),
    "c_micro": ("time", "TIME(6)", "'01:02:03'; '00:00:01.5'; '23:59:59.999999'"),
    "c_json": ("json", "JSON", """'[1, 2, 3]'; '{"a": {"b": 1}, "c": [true, "x"]}'; '"a"'; '7'"""),
}

# The columns that results are written to, and how often.
TARGETS = {
    "w_text": ("LONGTEXT", 8),
    "w_bytes": ("LONGBLOB", 1),
    "w_int": ("BIGINT", 2),
    "w_decimal": ("DECIMAL(40,8)", 2),
    "w_double": ("DOUBLE", 1),
    "w_date": ("DATE", 1),
    "w_moment": ("DATETIME(6)", 1),
    "w_time": ("TIME(6)", 1),
}


def random_constant(kind: str, random: Random) -> str:
    """An edge value, or an ordinary one that no list has."""
    number = random.randrange
    clock = f"{number(24):02}:{number(60):02}:{number(60):02}"
    digits = str(number(-(10 ** number(1, 15)), 10 ** number(1, 15)))
    day = f"{number(1950, 2060)}-{number(1, 13):02}-{number(1, 29):02}"
    ordinary = {
        "number": [digits, f"{digits}.{number(10 ** number(1, 7))}"],
        "text": ["'" + "".join(random.choices("aAbé ,1", k=number(8))) + "'"],
        "date": [f"'{day}'", f"'{day} {clock}'"],
        "time": [f"'{clock}'"],
    }
    return random.choice(ordinary[kind] if kind in ordinary and random.random() < 0.25 else CONSTANTS[kind])


def random_row(random: Random) -> dict[str, str]:
    return {name: "NULL" if random.random() < 0.04 else random.choice(listed(it[2])) for name, it in COLUMNS.items()}
