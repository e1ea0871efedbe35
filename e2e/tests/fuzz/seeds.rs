//! One well-formed input of each kind.

use std::path::Path;

use crate::targets::access::{KEY, SIGNED};
use prost::Message;
use tidegate_engine::Spool;
use tidegate_engine::batch::finals::{HeaderValues, Sequence};
use tidegate_engine::batch::{BatchWriter, Header};
use tidegate_engine::change::{Ddl, Interval, LogItem, Touched};
use tidegate_engine::schema::triggers::Trigger;
use tidegate_engine::{Seq, Value};
use tidegate_replica::history::{History, Opening, Standing};
use tidegate_replica::ids::{BootId, ClusterId, Epoch, NodeId, Nonce};
use tidegate_replica::intake::{BatchEnd, PartHead};
use tidegate_replica::wire::{self, Accepted, Greeting, Hello, RejoinAsk};

/// Files of a target's corpus that are made here: name and content.
pub fn of(target: &str) -> Vec<(String, Vec<u8>)> {
    match target {
        "access" => access(),
        "gate" => texts(&SQL),
        "hrana" => texts(&JSON),
        "batch" => batches(),
        "handshake" => handshakes(),
        "mysql_packets" => mysql_packets(),
        // Their seeds are written by hand.
        _ => Vec::new(),
    }
}

fn access() -> Vec<(String, Vec<u8>)> {
    let token = |(index, (signed, signature)): (usize, &(&str, &str))| {
        let token = format!("{signed}.{signature}");
        (format!("seed-token-{index}"), token.into_bytes())
    };
    let mut all: Vec<_> = SIGNED.iter().enumerate().map(token).collect();
    let hash = |digit: &str| digit.repeat(64);
    let list = format!(
        "# who\napp write {} 2030-12-31\nme admin {}\n",
        hash("a"),
        hash("0")
    );
    all.push(("seed-list".into(), list.into_bytes()));
    all.push(("seed-key".into(), KEY.as_bytes().to_vec()));
    all
}

fn mysql_packets() -> Vec<(String, Vec<u8>)> {
    let names = b"app\0\x02ab".as_slice();
    let plugin = b"caching_sha2_password\0".as_slice();
    let head = [8, 0x82, 0x28, 0, 0, 0, 0, 1, 45];
    let types = [1, 0, 8, 128, 5, 0, 12, 0, 11, 0, 253, 0];
    let values: [&[u8]; 6] = [
        &[0xff],
        &7_u64.to_le_bytes(),
        &2.5_f64.to_le_bytes(),
        &[11, 0xe8, 7, 2, 3, 4, 5, 6, 1, 0, 0, 0],
        &[12, 1, 1, 0, 0, 0, 2, 3, 4, 1, 0, 0, 0],
        b"\x04text",
    ];
    let execute = [23, 6, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1];
    let all: [(&str, &[&[u8]]); 5] = [
        ("login", &[&head, &[0; 23], names, b"shop\0", plugin]),
        ("change-user", &[&[17], names, b"shop\0\x2d\0", plugin]),
        ("query", &[b"\x03SELECT 1"]),
        ("execute", &[&execute, &types, &values.concat()]),
        ("long-data", &[&[24, 1, 0, 0, 0, 0, 0], b"piece"]),
    ];
    let file = |(name, parts): &(&str, &[&[u8]])| (format!("seed-{name}"), parts.concat());
    all.iter().map(file).collect()
}

fn texts(all: &[(&str, &str)]) -> Vec<(String, Vec<u8>)> {
    let file = |(name, text): &(&str, &str)| (format!("seed-{name}"), text.as_bytes().to_vec());
    all.iter().map(file).collect()
}

const SQL: [(&str, &str); 12] = [
    (
        "select",
        "SELECT a, count(*) FROM t LEFT JOIN sqlite_master m ON m.name = b WHERE a IN (SELECT 1) GROUP BY 1",
    ),
    (
        "recursive",
        "WITH RECURSIVE c(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM c) SELECT last_insert_rowid() FROM c",
    ),
    (
        "upsert",
        "INSERT OR REPLACE INTO t(a, b) VALUES (1, ?), (2, :x) ON CONFLICT (a) DO UPDATE SET b = 1 RETURNING *",
    ),
    (
        "update",
        "UPDATE t SET b = CASE WHEN a THEN 'x' ELSE changes() END FROM u WHERE t.a = u.id",
    ),
    (
        "delete",
        "DELETE FROM main.t WHERE b = x'00' OR c IS NOT DISTINCT FROM \"a\"",
    ),
    (
        "table",
        "CREATE TABLE n(a TEXT DEFAULT 'x' CHECK (a <> ''), b REFERENCES t(a), PRIMARY KEY (a, b))",
    ),
    (
        "trigger",
        "CREATE TRIGGER r2 BEFORE DELETE ON t WHEN old.a BEGIN DELETE FROM u; SELECT 1; END",
    ),
    (
        "table-as",
        "CREATE TABLE c AS SELECT a + 1, \"b\" FROM [t] UNION SELECT 1, x'00' LIMIT 2",
    ),
    ("pragma", "PRAGMA table_info('t')"),
    ("readonly", "BEGIN TRANSACTION READONLY"),
    (
        "explain",
        "EXPLAIN QUERY PLAN SELECT * FROM v, pragma_table_list, json_each('[1]')",
    ),
    (
        "script",
        "ALTER TABLE t RENAME COLUMN a TO z; DROP TABLE t; DELETE FROM sqlite_sequence WHERE 1",
    ),
];

const JSON: [(&str, &str); 5] = [
    (
        "pipeline",
        r#"{"baton":null,"requests":[{"type":"execute","stmt":{"sql":"SELECT ?","args":[{"type":"integer","value":"7"},{"type":"float","value":-0.0},{"type":"text","value":"a\u0000"},{"type":"blob","base64":"3q2+7w"},{"type":"null"}],"want_rows":true}},{"type":"close"}]}"#,
    ),
    (
        "stored",
        r#"{"baton":"b","requests":[{"type":"store_sql","sql_id":1,"sql":"SELECT 1"},{"type":"sequence","sql_id":1},{"type":"describe","sql":"x"},{"type":"close_sql","sql_id":1},{"type":"get_autocommit"}]}"#,
    ),
    (
        "batch",
        r#"{"requests":[{"type":"batch","batch":{"steps":[{"stmt":{"sql":"BEGIN"}},{"condition":{"type":"and","conds":[{"type":"ok","step":0},{"type":"not","cond":{"type":"is_autocommit"}}]},"stmt":{"sql_id":3,"named_args":[{"name":":a","value":{"type":"null"}}]}}]}}]}"#,
    ),
    (
        "cursor",
        r#"{"baton":null,"batch":{"steps":[{"stmt":{"sql":"SELECT 1","want_rows":false}}]}}"#,
    ),
    (
        "execute",
        r#"{"stmt":{"sql":"SELECT :a","named_args":[{"name":"a","value":{"type":"float","value":1e999}}]}}"#,
    ),
];

/// The same batch three times: as it is, as records to be sealed, and as a stream of parts.
fn batches() -> Vec<(String, Vec<u8>)> {
    let whole = batch();
    let end = whole.len() - 19;
    let mut records = vec![1];
    records.extend_from_slice(&whole[4..end]);
    let mut as_is = vec![0];
    as_is.extend_from_slice(&whole);
    vec![
        ("seed-whole".into(), as_is),
        ("seed-records".into(), records),
        ("seed-stream".into(), stream(&whole)),
    ]
}

fn batch() -> Vec<u8> {
    let spool = Spool::new(Path::new("/nonexistent"), 1 << 20);
    let header = Header {
        from: Seq::new(10),
        to: Seq::new(300),
        committed_ms: -1,
    };
    let mut writer = BatchWriter::begin(spool, header).expect("in memory");
    let interval = Interval {
        from: Seq::new(10),
        to: Seq::new(19),
        touched: Touched::from([("t".to_owned(), vec![-2, 1, 200])]),
    };
    let ddl = Ddl {
        seq: Seq::new(20),
        sql: "DROP TABLE u".into(),
    };
    let values = [
        Value::Null,
        Value::Integer(-3),
        Value::Real(-0.0),
        Value::Text("x\0".into()),
        Value::Blob(vec![1, 2]),
    ];
    let columns = ["a", "b", "c", "d", "e"].map(str::to_owned);
    let write = |writer: &mut BatchWriter| {
        writer.item(&LogItem::Interval(interval))?;
        writer.item(&LogItem::Ddl(ddl))?;
        writer.table("t", &columns)?;
        writer.row(1, values.iter().map(Value::as_ref))?;
        writer.row(200, values.iter().map(Value::as_ref))?;
        writer.sequences(&[Sequence {
            name: "t".into(),
            value: Value::Integer(7),
        }])?;
        writer.pragmas(HeaderValues {
            user_version: 1,
            application_id: -1,
        })?;
        writer.triggers(&[Trigger {
            name: "x".into(),
            sql: "CREATE".into(),
        }])
    };
    write(&mut writer).expect("in memory");
    let batch = writer.finish().expect("in memory");
    let part = batch.spool.part(0, 1 << 16).expect("in memory");
    part.expect("not empty").bytes
}

fn stream(whole: &[u8]) -> Vec<u8> {
    let mut out = vec![2];
    let mut offset = 0;
    for (at, bytes) in whole.chunks(50).enumerate() {
        let is_last = (at + 1) * 50 >= whole.len();
        let head = PartHead {
            from: Seq::new(10),
            to: Seq::new(300),
            offset,
            crc32c: crc32c::crc32c(bytes),
            end: is_last.then(|| BatchEnd {
                total_bytes: whole.len() as u64,
                hash: xxhash_rust::xxh3::xxh3_128(whole),
                committed_ms: 5,
            }),
        };
        offset += bytes.len() as u64;
        let message = wire::batch_part(&head, bytes.to_vec().into()).encode_to_vec();
        out.extend_from_slice(&(message.len() as u16).to_le_bytes());
        out.extend_from_slice(&message);
    }
    out
}

fn handshakes() -> Vec<(String, Vec<u8>)> {
    let accepted = Greeting::Accepted(Accepted {
        cluster: ClusterId::from_bytes([7; 16]),
        node: NodeId::new("n1").expect("a name"),
        history: history(4),
        head: Seq::new(30),
        floor: Seq::ZERO,
        heartbeat_interval_ms: 500,
        source_is_proven: true,
    });
    let mut greeting = vec![0];
    greeting.extend_from_slice(&accepted.encode().encode_to_vec());
    vec![
        ("seed-level".into(), hello(0, 4, 30)),
        ("seed-behind".into(), hello(1, 1, 7)),
        ("seed-empty".into(), hello(5, 0, 0)),
        ("seed-pruned".into(), hello(2, 3, 24)),
        ("seed-accepted".into(), greeting),
        ("seed-rejoin".into(), rejoin()),
    ]
}

/// The openings of the sources in the target.
fn history(openings: usize) -> History {
    let all = [(1, 1, 1), (1, 2, 10), (2, 3, 20), (2, 4, 25)];
    let opening = |(epoch, nonce, first): (u64, u8, u64)| Opening {
        epoch: Epoch::new(epoch),
        nonce: Nonce::new([nonce; 16]),
        first_seq: Seq::new(first),
        node: "n1".into(),
        opened_ms: 1,
        why: "start".into(),
    };
    History::new(all.into_iter().take(openings).map(opening).collect()).expect("in order")
}

fn rejoin() -> Vec<u8> {
    let ask = RejoinAsk {
        hello: said(2, 19),
        fork: Seq::new(17),
        keys: Touched::from([("t".to_owned(), vec![-2, 1, 200])]),
    };
    let mut bytes = vec![0];
    bytes.extend_from_slice(&ask.encode().encode_to_vec());
    bytes
}

fn hello(source: u8, openings: usize, seq: u64) -> Vec<u8> {
    let mut bytes = vec![source];
    bytes.extend_from_slice(&said(openings, seq).encode().encode_to_vec());
    bytes
}

fn said(openings: usize, seq: u64) -> Hello {
    Hello {
        node: NodeId::new("n2").expect("a name"),
        boot: BootId::new([9; 16]),
        standing: Standing {
            cluster: (openings > 0).then(|| ClusterId::from_bytes([7; 16])),
            history: history(openings),
            seq: Seq::new(seq),
        },
        promised: Epoch::default(),
        member: 0,
        differs: false,
    }
}
