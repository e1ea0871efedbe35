//! The edit by which an operator makes the statements of a quarantine file run.

/// Returns the statements of a file. Those that a released daemon has written are not commented out.
pub fn statements(file: &str) -> String {
    if file.starts_with("-- Tidegate quarantine 1\n") {
        return file.to_owned();
    }
    let lines = file.split_inclusive('\n');
    lines.filter_map(|it| it.strip_prefix("-- > ")).collect()
}
