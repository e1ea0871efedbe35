//! Documents that are generated from tables in the code. `UPDATE_DOCS=1` writes them again.

use std::path::{Path, PathBuf};

use tidegate_engine::ErrorCode;

#[test]
fn the_page_of_configuration_is_what_the_table_of_keys_says() {
    check(
        &path("configuration.md"),
        &tidegate_node::config::markdown(),
    );
}

#[test]
fn the_page_of_http_lists_every_error_code() {
    let page = std::fs::read_to_string(path("http.md")).expect("docs/http.md is there");
    // No request of the HTTP API fails as a whole with these.
    let internal = [
        ErrorCode::LockTimeout,
        ErrorCode::LockNowait,
        ErrorCode::SchemaChanged,
        ErrorCode::NotLeading,
    ];
    for &code in ErrorCode::ALL.iter().filter(|it| !internal.contains(it)) {
        let name = match code {
            ErrorCode::CorruptVirtualTable => ErrorCode::Corrupt.as_str(),
            _ if code.is_of_sqlite() && code.status() == 400 => "SQLITE_…",
            _ => code.as_str(),
        };
        let retryable = if code.is_retryable() { "yes" } else { "no" };
        let row = format!("| `{name}` | {} | {retryable} |", code.status());
        assert!(page.contains(&row), "docs/http.md lacks {row}");
    }
}

fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../docs")
        .join(name)
}

fn check(path: &Path, generated: &str) {
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(path, generated).expect("writes");
    }
    let written = std::fs::read_to_string(path).unwrap_or_default();
    assert!(
        written == generated,
        "{} is not up to date: run the tests with UPDATE_DOCS=1",
        path.display()
    );
}
