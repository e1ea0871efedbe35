//! Real data, which lies beside the project and not in it.

use std::path::{Path, PathBuf};

use crate::skipped::skip;

/// A file in `TIDEGATE_TEST_DATA`, else in `../shared/data` from the project. Without it the test is
/// listed as skipped.
pub fn test_data(name: &str) -> Option<PathBuf> {
    beside_project("TIDEGATE_TEST_DATA", "data", name)
}

/// The directory that `variable` names, else `../shared/{folder}` from the project.
pub(crate) fn outside(variable: &str, folder: &str) -> PathBuf {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared");
    std::env::var_os(variable).map_or_else(|| shared.join(folder), PathBuf::from)
}

/// Finds `name` in the directory [`outside`], or lists the test as skipped.
pub(crate) fn beside_project(variable: &str, folder: &str, name: &str) -> Option<PathBuf> {
    let path = outside(variable, folder).join(name);
    if !path.exists() {
        skip(&format!(
            "{name} is absent; set {variable} to a directory that has it"
        ));
        return None;
    }
    Some(path)
}
