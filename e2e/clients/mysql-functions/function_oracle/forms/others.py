"""Functions of the session, of encryption and of compression."""

from ..values import listed

FORMS = listed("""
    ?UUID(); ?DATABASE(); ?SCHEMA(); ?VERSION(); ?USER(); ?CURRENT_USER(); ?SESSION_USER(); ?SYSTEM_USER()
    ?CONNECTION_ID(); ?LAST_INSERT_ID(); ?ROW_COUNT(); ?FOUND_ROWS()
    ?UUID_SHORT(); LENGTH(RANDOM_BYTES({count!})); SLEEP({0|0.001|-1|NULL}); DEFAULT({c_int|c_text|c_date|c_wide})
    HEX(AES_ENCRYPT({any}, {text})); AES_DECRYPT(AES_ENCRYPT({any}, 'k'), {'k'|'K'}); AES_DECRYPT({text}, {text})
    UNCOMPRESS(COMPRESS({any})); UNCOMPRESSED_LENGTH(COMPRESS({any})); UNCOMPRESS({packed})
    UNCOMPRESSED_LENGTH({packed}); IS_UUID({uuid}); HEX(UUID_TO_BIN({uuid})); HEX(UUID_TO_BIN({uuid}, {count!}))
    BIN_TO_UUID({text}); BIN_TO_UUID(UUID_TO_BIN({uuid}), {0|1|NULL})
""")

POOLS: dict[str, list[str]] = {
    "packed": listed("x'18000000789C4B4CC40E0071C40919'; x'02000000789C4B4CC40E0071C40919'; x'18000000789C4B'; {text}"),
    "uuid": listed("""
        '00112233-4455-6677-8899-aabbccddeeff'; '{00112233-4455-6677-8899-AABBCCDDEEFF}'
        '00112233445566778899aabbccddeeff'; '0011223-34455-6677-8899-aabbccddeeff'; {text}
    """),
}
