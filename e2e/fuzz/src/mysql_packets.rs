//! Packets of a MySQL client: a login, a change of user, a command, the parameters of a prepared statement.

use tidegate_engine::Value;
use tidegate_mysql_server::fuzzing::{
    Command, Hello, check_login, parameters, read_change, read_hello,
};

/// Collations of big5, sjis, gbk, cp932 and gb18030.
const ENDS_IN_BACKSLASH: [u16; 11] = [1, 84, 13, 88, 28, 87, 95, 96, 248, 249, 250];

/// Reads the bytes as each kind of packet.
pub fn run(data: &[u8]) {
    if let Some(Hello::Login(login)) = read_hello(data) {
        assert!(32 + login.user.len() + login.proof.len() <= data.len());
        assert!(!login.user.contains('\0'));
        let collation = u16::from_le_bytes([data[8], data[9]]);
        if check_login(login.collation).is_ok() {
            assert!(!ENDS_IN_BACKSLASH.contains(&collation));
        }
    }
    match Command::read(data) {
        Command::Query(text) | Command::Prepare(text) => assert_eq!(text, &data[1..]),
        Command::LongData { bytes, .. } => assert_eq!(bytes, &data[7..]),
        Command::ChangeUser(body) => {
            for can in [0, u32::MAX] {
                let login = read_change(body, can);
                assert!(login.is_none_or(|it| it.user.len() + it.proof.len() < body.len()));
            }
        }
        // The statement's number stands for how many parameters it has.
        Command::Execute { id, parameters, .. } => execute(id as usize % 20, parameters),
        _ => {}
    }
}

/// Each parameter gets one value, and no text is longer than what was sent for it.
fn execute(count: usize, body: &[u8]) {
    let mut long = vec![None; count];
    let mut types = Vec::new();
    for _ in 0..2 {
        if let Ok(values) = parameters(body, &mut types, &long) {
            assert_eq!(values.len(), count);
            for value in values {
                match value {
                    // A date is spelled out.
                    Value::Text(text) => assert!(text.len() <= body.len().max(40)),
                    Value::Blob(bytes) => assert!(bytes.len() <= body.len().max(1)),
                    Value::Real(number) => assert!(!number.is_nan()),
                    Value::Null | Value::Integer(_) => {}
                }
            }
        }
        // Once more, with the types known and the first parameter sent in advance.
        if let Some(first) = long.first_mut() {
            *first = Some(vec![0xff]);
        }
    }
}
