//! `tidegate db list`.

use comfy_table::Table;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use serde_json::Value;
use tidegate_node::error::Exit;
use tidegate_shell::address::Node;
use tidegate_shell::{Failure, Output, terminal, write_out};

use crate::backup::clock::utc;
use crate::cli::compact::size;

pub(super) async fn run(node: &Node, output: Output) -> Result<Exit, Failure> {
    let list = node.get_json("/admin/v1/databases").await?;
    let all = list["databases"].as_array().map_or(&[][..], Vec::as_slice);
    let text = match output {
        Output::Json => list.to_string(),
        _ if list["enabled"] == false => {
            "this cluster has only the database `default`: `tidegate db enable` allows more"
                .to_owned()
        }
        _ if all.is_empty() => {
            "no named databases: `tidegate db create NAME` creates one".to_owned()
        }
        Output::Text => show(all),
    };
    write_out(format!("{}\n", terminal::inert(&text, &std::io::stdout())).as_bytes())?;
    if list["current"] == false {
        eprintln!("warning: the primary did not confirm this list, so it may be out of date");
    }
    Ok(Exit::Success)
}

fn show(all: &[Value]) -> String {
    let mut table = Table::new();
    table.load_preset(UTF8_HORIZONTAL_ONLY);
    table.set_header(["name", "state", "size", "limit", "created (UTC)"]);
    let mut faults = String::new();
    for database in all {
        let word = |field: &str| database[field].as_str().unwrap_or_default().to_owned();
        let bytes = |field: &str| {
            database[field]
                .as_u64()
                .map_or_else(|| "–".to_owned(), size)
        };
        let time = |field: &str| database[field].as_i64().map_or_else(|| "–".to_owned(), utc);
        let fault = database["fault"]
            .as_object()
            .and_then(|fault| fault.iter().next());
        let state = match (word("state").as_str(), fault) {
            ("dropped", _) => format!("dropped {}", time("dropped_ms")),
            ("live", Some((kind, why))) => {
                faults += &format!(
                    "\n{} is {kind} on this node: {}",
                    word("name"),
                    why.as_str().unwrap_or_default()
                );
                kind.clone()
            }
            ("live", None) if database["open"] == true => "open".to_owned(),
            ("live", None) => "idle".to_owned(),
            (other, _) => other.to_owned(),
        };
        table.add_row([
            word("name"),
            state,
            bytes("bytes"),
            bytes("size_limit"),
            time("created_ms"),
        ]);
    }
    format!("{table}{faults}")
}
