//! `tidegate db signup` and `tidegate db token`.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use serde_json::{Value, json};
use tidegate_databases::Name;
use tidegate_node::config::units;
use tidegate_node::error::Exit;
use tidegate_shell::{Failure, Output};

use super::{Target, order, tell};
use crate::figures::{items, table, word};

/// The database to create, and its first token.
#[derive(Args)]
pub struct SignupArgs {
    #[command(flatten)]
    new: NewToken,
    /// Database to copy. Default: the new one is empty
    #[arg(long, value_name = "NAME", value_parser = super::name)]
    template: Option<Name>,
    /// Largest size of the database, such as 500MB
    #[arg(long, value_name = "SIZE", value_parser = units::bytes)]
    size_limit: Option<u64>,
}

/// The token to create.
#[derive(Args)]
pub struct NewToken {
    #[command(flatten)]
    target: Target,
    /// Name of the token within its database
    #[arg(long, default_value = "app")]
    label: String,
    /// What the token may do
    #[arg(long, default_value = "write", value_parser = ["read", "write", "schema"])]
    role: String,
    /// Lifetime of the token, such as 12h. Default: unlimited
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    expires_in: Option<Duration>,
}

/// What to do with the tokens of a database.
#[derive(Subcommand)]
pub enum TokenCommand {
    /// Creates a token, and prints it once
    Create(NewToken),
    /// Lists the tokens, without their secrets
    List(Target),
    /// Revokes tokens on all nodes within 5 s
    #[command(group(ArgGroup::new("which").required(true)))]
    Revoke {
        #[command(flatten)]
        target: Target,
        /// Revokes the token with this label
        #[arg(long, group = "which")]
        label: Option<String>,
        /// Revokes all listed tokens
        #[arg(long, group = "which")]
        all: bool,
        /// Revokes the JWTs that were issued until now, and those without `iat`
        #[arg(long, group = "which")]
        jwts: bool,
    },
    /// Enables the tokens that a restore or an accepted loss has disabled
    Confirm(Target),
}

pub(super) async fn sign_up(args: SignupArgs, output: Output) -> Result<Exit, Failure> {
    let body = json!({"template": args.template, "size_limit": args.size_limit});
    issue(args.new, "signup", body, output).await
}

pub(super) async fn run(command: TokenCommand, output: Output) -> Result<Exit, Failure> {
    let (target, action, mut body) = match command {
        TokenCommand::Create(new) => return issue(new, "tokens/create", json!({}), output).await,
        TokenCommand::List(target) => return list(target, output).await,
        TokenCommand::Revoke {
            target,
            label,
            all,
            jwts,
        } => (
            target,
            "tokens/revoke",
            json!({"label": label, "all": all, "jwts": jwts}),
        ),
        TokenCommand::Confirm(target) => (target, "tokens/confirm", json!({})),
    };
    body["name"] = json!(target.name);
    let done = order(&target.via.node()?, action, &body).await?;
    Ok(tell(&done, None, output))
}

async fn issue(
    new: NewToken,
    action: &str,
    mut body: Value,
    output: Output,
) -> Result<Exit, Failure> {
    let expires_in = new.expires_in.map(|it| it.as_secs());
    body["name"] = json!(new.target.name);
    body["token"] = json!({"label": new.label, "role": new.role, "expires_in": expires_in});
    let done = order(&new.target.via.node()?, action, &body).await?;
    if output == Output::Json {
        println!("{done}");
    } else {
        println!("{}", word(&done["token"]));
        let (message, user) = (word(&done["message"]), word(&done["user"]));
        eprintln!("{message}. The token is shown only now. Its MySQL user is {user}");
    }
    Ok(Exit::Success)
}

async fn list(target: Target, output: Output) -> Result<Exit, Failure> {
    let path = format!("/admin/v1/databases/tokens?name={}", target.name);
    let answer = target.via.node()?.get_json(&path).await?;
    if output == Output::Json {
        println!("{answer}");
        return Ok(Exit::Success);
    }
    let heads = ["label", "user", "role", "state", "expires_at"];
    let mut table = table(&heads, 4);
    for line in items(&answer["tokens"]) {
        table.add_row(heads.map(|head| word(&line[head])));
    }
    println!("{table}");
    if let Some(first) = answer["jwt_not_before"].as_i64() {
        println!("A JWT needs an `iat` of at least {first}.");
    }
    Ok(Exit::Success)
}
