//! Helps to find a command in two ways that clap lacks: the main help groups them by task, and an error names nested ones.

use std::fmt::Write;

use clap::Command;
use clap::error::{ContextKind, ContextValue, Error};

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

/// Adds to the error for an unknown command those of the same name within other commands, such as `db migrate`.
pub fn suggest_nested(main: &Command, error: &mut Error) {
    let Some(ContextValue::String(typed)) = error.get(ContextKind::InvalidSubcommand) else {
        return;
    };
    let parents = main.get_subcommands();
    let parents = parents.filter(|it| it.find_subcommand(typed).is_some());
    let tips = parents.map(|it| format!("try '{} {} {typed}'", main.get_name(), it.get_name()));
    let tips: Vec<_> = tips.map(Into::into).collect();
    if !tips.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn a_command_without_its_parent_is_suggested_with_it() {
        let said = |word: &str| {
            let main = crate::Cli::command();
            let parsed = main.clone().try_get_matches_from(["tidegate", word]);
            let mut error = parsed.unwrap_err();
            suggest_nested(&main, &mut error);
            error.to_string()
        };

        assert!(said("migrate").contains("try 'tidegate db migrate'"));
        assert!(!said("nonsense").contains("try 'tidegate"));
    }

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
