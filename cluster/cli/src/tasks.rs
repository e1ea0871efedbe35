//! The main help groups the commands by task, which clap cannot do.

use std::fmt::Write;

use clap::Command;

const TASKS: [(&str, &[&str]); 8] = [
    ("Run nodes", &["serve", "dev", "config"]),
    (
        "Work with data",
        &["sql", "backfill", "changes", "db", "shard"],
    ),
    ("Move data in", &["import", "check", "compare"]),
    (
        "Watch and diagnose",
        &["status", "health", "doctor", "top", "kill", "history"],
    ),
    (
        "Protect and maintain data",
        &["converge", "scrub", "backup", "restore", "compact"],
    ),
    (
        "Change roles and members",
        &[
            "switchover",
            "promote",
            "demote",
            "drain",
            "members",
            "forget",
            "recover",
        ],
    ),
    ("Secure a cluster", &["certs", "token"]),
    ("Get help", &["help", "man", "completions"]),
];

/// Clap adds this command only when it parses.
const HELP_ABOUT: &str = "Prints this message, or the help of a command";

/// Replaces the list of commands in the help of `main`.
pub fn group(main: Command) -> Command {
    let styles = main.get_styles();
    let (header, literal) = (styles.get_header(), styles.get_literal());
    let names = TASKS.iter().flat_map(|(_, names)| *names);
    let width = names.map(|name| name.len()).max().unwrap_or_default();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in TASKS {
        writeln!(template, "\n{header}{task}:{header:#}").ok();
        for name in names {
            let about = main.find_subcommand(name).and_then(Command::get_about);
            let about = about.map_or_else(|| HELP_ABOUT.to_owned(), ToString::to_string);
            writeln!(template, "  {literal}{name:width$}{literal:#}  {about}").ok();
        }
    }
    write!(
        template,
        "\n{header}Options:{header:#}\n{{options}}{{after-help}}"
    )
    .ok();
    main.help_template(template)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_help_lists_each_command_once_and_nothing_else() {
        let mut main = group(crate::Cli::command());
        let help = main.render_help().to_string();
        let (commands, options) = help.split_once("\nOptions:\n").unwrap();
        let listed = commands
            .lines()
            .filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let mut listed: Vec<&str> = listed.collect();
        let mut offered: Vec<&str> = main.get_subcommands().map(Command::get_name).collect();
        listed.sort_unstable();
        offered.sort_unstable();

        assert_eq!(listed, offered);
        assert!(options.contains("--output") && options.contains("Exit codes:"));
    }
}
