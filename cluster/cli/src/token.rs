//! `tidegate token`: who may use the cluster, and as what.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use clap::{Args, Subcommand};
use comfy_table::Table;
use comfy_table::presets::UTF8_HORIZONTAL_ONLY;
use serde_json::json;
use tidegate_access::{files, text};

use super::{Exit, Failure, Output};
use tidegate_access::auth::tokens::{self, Entry};
use tidegate_access::auth::{Role, Scope};
use tidegate_node::config::units;

type Listed = (Entry, Scope);

/// What to do.
#[derive(Subcommand)]
pub enum TokenCommand {
    /// Creates a token, and prints it once
    Create(CreateArgs),
    /// Lists the tokens with their roles and expiry dates
    List {
        #[command(flatten)]
        list: List,
    },
    /// Revokes a token
    Revoke {
        /// Name of the token
        name: String,
        #[command(flatten)]
        list: List,
    },
}

/// For whom.
#[derive(Args)]
pub struct CreateArgs {
    /// Name of the token, such as the application or person that uses it
    name: String,
    /// Role that the token grants
    #[arg(long, value_enum)]
    role: Role,
    /// Validity period, such as 90d, 2w or 1y, in whole days. Default: valid until revoked
    #[arg(long, value_name = "DURATION", value_parser = days)]
    expires: Option<u32>,
    /// Databases that the token may use, such as `shop,blog_*`. Default: only `default`, or all for an admin
    #[arg(long, value_name = "NAMES")]
    database: Vec<String>,
    /// How fresh its reads must be: `any`, `linearizable`, or an age such as 500ms
    #[arg(long, value_name = "LEVEL", default_value = "auto")]
    freshness: tidegate_engine::Freshness,
    #[command(flatten)]
    list: List,
}

/// Where tokens are listed.
#[derive(Args)]
pub struct List {
    /// Tokens file of the nodes (auth.tokens_file); `create` creates it if it is missing
    #[arg(long, value_name = "FILE", env = "TIDEGATE_TOKENS_FILE")]
    file: PathBuf,
}

/// Runs it.
pub fn run(command: &TokenCommand, output: Output) -> Result<Exit, Failure> {
    match command {
        TokenCommand::Create(args) => create(args, output),
        TokenCommand::List { list } => {
            list.must_exist()?;
            let entries = list.read()?.1;
            match output {
                Output::Json => println!(
                    "{}",
                    json!(entries.iter().map(describe).collect::<Vec<_>>())
                ),
                Output::Text => println!("{}", table(&entries)),
            }
            Ok(Exit::Success)
        }
        TokenCommand::Revoke { name, list } => revoke(name, &list.followed()),
    }
}

fn create(args: &CreateArgs, output: Output) -> Result<Exit, Failure> {
    if let Some(why) = tokens::objection(&args.name) {
        return Err(Failure::usage(why));
    }
    let scope = match args.database.is_empty() {
        true => Scope::implied_by(args.role),
        false => tokens::limit(args.role, &args.database.join(",")).map_err(Failure::usage)?,
    };
    let list = args.list.followed();
    let _held = list.hold()?;
    let (mut text, entries) = list.read()?;
    if entries.iter().any(|(entry, _)| entry.name == args.name) {
        return Err(Failure::failed(format!(
            "`{}` has a token already: revoke it, or give the new one another name and revoke the old one later",
            args.name
        )));
    }
    let token = tokens::fresh().map_err(Failure::failed)?;
    let entry = Entry {
        name: args.name.clone(),
        role: args.role,
        hash: tokens::hash(&token),
        until: args.expires.map(tokens::days_from_now),
    };
    if !text.is_empty() && !text.ends_with('\n') {
        text.push('\n');
    }
    let listed = (entry, scope.with_freshness(args.freshness));
    let level = level(&listed)
        .map(|it| format!(" fresh={it}"))
        .unwrap_or_default();
    let databases = named(&listed)
        .map(|list| format!(" db={list}"))
        .unwrap_or_default();
    let entry = &listed.0;
    list.write(&format!("{text}{entry}{databases}{level}\n"))?;
    match output {
        Output::Json => {
            let mut told = describe(&listed);
            told["token"] = json!(token);
            println!("{told}");
        }
        Output::Text => {
            println!("{token}");
            eprintln!("Store the token now: it is not shown again. Nodes accept it within 10 s.");
        }
    }
    Ok(Exit::Success)
}

fn revoke(name: &str, list: &List) -> Result<Exit, Failure> {
    list.must_exist()?;
    let _held = list.hold()?;
    let (text, entries) = list.read()?;
    if !entries.iter().any(|(entry, _)| entry.name == name) {
        let file = list.file.display();
        return Err(Failure::failed(format!(
            "{file} has no token named `{name}`"
        )));
    }
    let is_named = |line: &&str| line.split_whitespace().next() == Some(name);
    let rest = text.lines().filter(|line| !is_named(line));
    let rest: String = rest.map(|line| format!("{line}\n")).collect();
    list.write(&rest)?;
    eprintln!("Revoked the token of {name}. Nodes refuse it within 10 s.");
    Ok(Exit::Success)
}

impl List {
    fn followed(&self) -> Self {
        let file = files::link_target(&self.file);
        Self { file }
    }

    /// Two that change it at once would lose the work of one.
    fn hold(&self) -> Result<File, Failure> {
        let dir = files::directory_of(&self.file);
        let held = File::open(dir).and_then(|dir| dir.lock().map(|()| dir));
        held.map_err(|error| Failure::failed(format!("{}: {error}", dir.display())))
    }

    fn must_exist(&self) -> Result<(), Failure> {
        fs::metadata(&self.file).map_err(|error| self.failed(&error))?;
        Ok(())
    }

    fn read(&self) -> Result<(String, Vec<Listed>), Failure> {
        let text = match File::open(&self.file).and_then(text::read) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            text => text.map_err(|error| self.failed(&error))?,
        };
        let entries = tokens::parse_scoped(&text).map_err(|why| self.failed(&why))?;
        Ok((text, entries))
    }

    /// Call it while the lock of [`Self::hold`] is held.
    fn write(&self, text: &str) -> Result<(), Failure> {
        tokens::check_size(text)
            .map_err(|why| self.failed(&format!("nothing was changed; {why}")))?;
        if fs::metadata(&self.file).is_ok_and(|it| it.nlink() > 1) {
            let why = "nothing was changed, because its other hard links would keep the old tokens: make them symbolic links";
            return Err(self.failed(&why));
        }
        files::replace(&self.file, text, 0o600).map_err(|error| self.failed(&error))?;
        files::close_secret(&self.file);
        Ok(())
    }

    fn failed(&self, why: &dyn std::fmt::Display) -> Failure {
        Failure::failed(format!("{}: {why}", self.file.display()))
    }
}

/// Its databases, unless they are those that its role implies.
fn named((entry, scope): &Listed) -> Option<String> {
    (!scope.has_names_of(&Scope::implied_by(entry.role))).then(|| scope.to_string())
}

fn level((_, scope): &Listed) -> Option<String> {
    (!scope.freshness().is_auto()).then(|| scope.freshness().to_string())
}

fn describe(listed: &Listed) -> serde_json::Value {
    let entry = &listed.0;
    let mut told = json!({
        "name": entry.name,
        "role": entry.role.as_str(),
        "until": entry.until.map(|until| until.to_string()),
    });
    if let Some(level) = level(listed) {
        told["freshness"] = level.into();
    }
    if let Some(list) = named(listed) {
        told["databases"] = list.split(',').collect();
    }
    told
}

fn table(entries: &[Listed]) -> Table {
    let mut table = Table::new();
    table.load_style(UTF8_HORIZONTAL_ONLY);
    let needed = |it| level(it).map_or(3 + usize::from(named(it).is_some()), |_| 5);
    let columns = entries.iter().map(needed).fold(3, usize::max);
    table.set_header(&["name", "role", "last day (UTC)", "databases", "freshness"][..columns]);
    for (entry, scope) in entries {
        let until = match entry.until {
            None => "–".to_owned(),
            Some(until) if until < tokens::days_from_now(0) => format!("{until}, over"),
            Some(until) => until.to_string(),
        };
        let (names, level) = (scope.to_string(), scope.freshness().to_string());
        table.add_row(&[&entry.name, entry.role.as_str(), &until, &names, &level][..columns]);
    }
    table
}

/// The file holds a token's last day, so a period in hours could not be kept. Months and years are rounded.
fn days(text: &str) -> Result<u32, String> {
    const DAY: u64 = 86_400;
    let seconds = units::span(text).map(|span| span.as_secs());
    let seconds = seconds.filter(|seconds| seconds % DAY == 0 || *seconds > 28 * DAY);
    let days = seconds.and_then(|seconds| u32::try_from((seconds + DAY / 2) / DAY).ok());
    days.filter(|days| (1..=36_500).contains(days))
        .ok_or_else(|| {
            format!("`{text}` is not a period of 1 to 36500 whole days, such as 90d, 2w or 1y")
        })
}
