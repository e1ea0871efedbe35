//! `tidegate man` and `tidegate completions`: the command line's own words, for packages.

use std::path::PathBuf;

use clap::{Args, CommandFactory};
use clap_complete::Shell;

use super::{Cli, Exit, Failure, write_out};

/// Where the pages go.
#[derive(Args)]
pub struct ManArgs {
    /// Directory to write one page per command into. Default: print the main page
    dir: Option<PathBuf>,
}

/// For which shell.
#[derive(Args)]
pub struct CompletionsArgs {
    /// Shell to print the script for
    shell: Shell,
}

/// Writes the manual.
pub fn man(args: &ManArgs) -> Result<Exit, Failure> {
    let command = Cli::command();
    match &args.dir {
        Some(dir) => {
            let write = || {
                std::fs::create_dir_all(dir)?;
                clap_mangen::generate_to(command, dir)
            };
            write().map_err(|e| Failure::failed(format!("{}: {e}", dir.display())))?;
        }
        None => {
            let mut page = Vec::new();
            clap_mangen::Man::new(command)
                .render(&mut page)
                .map_err(Failure::failed)?;
            write_out(&page)?;
        }
    }
    Ok(Exit::Success)
}

/// Writes what the shell has to source.
pub fn completions(args: &CompletionsArgs) -> Result<Exit, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "tidegate", &mut script);
    write_out(&script)?;
    Ok(Exit::Success)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_page_and_is_completed() {
        let dir = tempfile::tempdir().expect("a directory");
        let args = ManArgs {
            dir: Some(dir.path().to_owned()),
        };
        man(&args).expect("pages");
        for command in Cli::command()
            .get_subcommands()
            .filter(|c| !c.is_hide_set())
        {
            let name = command.get_name();
            assert!(
                dir.path().join(format!("tidegate-{name}.1")).exists(),
                "{name}"
            );
            let mut script = Vec::new();
            clap_complete::generate(Shell::Bash, &mut Cli::command(), "tidegate", &mut script);
            assert!(String::from_utf8_lossy(&script).contains(name), "{name}");
        }
    }
}
