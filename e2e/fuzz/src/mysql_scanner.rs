//! The scanner of MySQL's text: whatever reads a shape later agrees with it on what is text and what is SQL.

use tidegate_engine::Value;
use tidegate_mysql_server::fuzzing::{
    Rules, Slot, SqlMode, Statement, check_size, is_over, next, pieces, read_order, seen_by_parser,
};

/// Between them, each mode that changes how text is read is on and off.
const MODES: [&str; 4] = [
    "",
    "ANSI",
    "NO_BACKSLASH_ESCAPES,HIGH_NOT_PRECEDENCE",
    "ANSI_QUOTES,NO_BACKSLASH_ESCAPES",
];

/// Reads the bytes as a text of statements, and as a value in one.
pub fn run(data: &[u8]) {
    for mode in MODES {
        let rules = SqlMode::read(mode).expect("a mode").0.rules;
        let mut at = 0;
        loop {
            let (before, was_over) = (at, is_over(data, at));
            let read = next(data, &mut at, rules);
            assert_eq!(was_over, matches!(read, Ok(None)));
            let Ok(Some(statement)) = read else {
                break;
            };
            assert!(before < at && at <= data.len());
            others_agree(&statement);
        }
        stays_a_value(data, rules);
    }
}

fn others_agree(statement: &Statement) {
    let (shape, count) = (&statement.shape, statement.slots.len());
    if let Some(seen) = seen_by_parser(shape) {
        assert_eq!((seen.parameters, seen.comments), (count, 0), "{shape:?}");
    }
    read_order(statement);
    check_size(statement, || 0).ok();
    if let Some(pieces) = pieces(shape, count) {
        let in_rows: usize = pieces.iter().map(|piece| piece.rows.len()).sum();
        assert_eq!(in_rows + pieces[0].end.len(), count, "{shape:?}");
    }
}

/// In a query it becomes a parameter, and in a definition one string; both hold exactly these bytes.
fn stays_a_value(bytes: &[u8], rules: Rules) {
    let mut quoted = vec![b'\''];
    for byte in bytes {
        match (byte, rules.no_escapes) {
            (b'\'', true) => quoted.extend(b"''"),
            (b'\'' | b'"' | b'\\', false) => quoted.extend([b'\\', *byte]),
            (0, false) => quoted.extend(b"\\0"),
            _ => quoted.push(*byte),
        }
    }
    quoted.push(b'\'');
    let read = |head: &[u8]| next(&[head, &quoted].concat(), &mut 0, rules);
    let query = read(b"SELECT ").expect("a query").expect("one");
    assert_eq!(query.shape, "SELECT ?");
    match &query.slots[..] {
        [Slot::Literal(Value::Text(text), _)] => assert_eq!(text.as_bytes(), bytes),
        [Slot::Literal(Value::Blob(blob), _)] => assert_eq!(blob, bytes),
        other => panic!("{other:?}"),
    }
    if let Ok(text) = std::str::from_utf8(bytes) {
        let definition = read(b"ALTER TABLE t COMMENT ");
        let shape = definition.expect("a definition").expect("one").shape;
        assert_eq!(seen_by_parser(&shape).expect("tokens").strings, [text]);
    }
}
