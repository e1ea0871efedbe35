//! This crate has what the tests of all crates share: seeds and sizes, one deadline, and directories that outlast a
//! failure. It depends on no crate of the product. `e2e/harness` has the same for Python.

pub mod cases;
pub mod sizes;
pub mod waiting;

use std::path::PathBuf;

use tempfile::TempDir;

/// Creates a directory for the data and logs of nodes. Under the runner, the directory is not removed when the value
/// is dropped, because the runner keeps the files of a part that fails.
pub fn scratch() -> std::io::Result<TempDir> {
    let thread = std::thread::current();
    let test = thread.name().and_then(|name| name.rsplit(':').next());
    let mut directory = TempDir::new()?;
    if output().is_some() {
        directory.disable_cleanup(true);
        let (test, path) = (test.unwrap_or("a test"), directory.path().display());
        append("directories", &format!("{path} {test}\n"));
    }
    Ok(directory)
}

/// Returns the directory in which the runner collects the results of this part.
fn output() -> Option<PathBuf> {
    variable("TIDEGATE_TEST_OUTPUT").map(PathBuf::from)
}

/// An empty variable counts as unset.
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|text| !text.is_empty())
}

/// Appends a line to a file of the runner. One call of `write` keeps the lines of concurrent tests apart.
fn append(name: &str, line: &str) {
    use std::io::Write;

    let Some(path) = output().map(|directory| directory.join(name)) else {
        return;
    };
    let file = std::fs::File::options()
        .create(true)
        .append(true)
        .open(&path);
    file.and_then(|mut file| file.write_all(line.as_bytes()))
        .unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
}
