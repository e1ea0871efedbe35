//! `tidegate db signup` and `tidegate db token`.

use std::num::NonZeroU32;
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand, ValueEnum};
use serde_json::{Value, json};
use tidegate_access::auth::Role;
use tidegate_databases::Name;
use tidegate_databases::bodies::{
    self, ConfirmTokens, CreateToken, IssuedToken, RevokeTokens, Signup, TokenList,
};
use tidegate_node::config::units;
use tidegate_node::error::Exit;
use tidegate_shell::{Failure, Output};

use super::{Target, order, tell};
use crate::answers::read;
use crate::figures::{or_dash, table};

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
    let body = Signup {
        name: args.new.target.name.clone(),
        template: args.template,
        size_limit: args.size_limit,
        token: args.new.body()?,
    };
    issue(&args.new.target, "signup", json!(body), output).await
}

pub(super) async fn run(command: TokenCommand, output: Output) -> Result<Exit, Failure> {
    let (target, action, body) = match command {
        TokenCommand::Create(new) => {
            let (name, token) = (new.target.name.clone(), new.body()?);
            let body = json!(CreateToken { name, token });
            return issue(&new.target, "tokens/create", body, output).await;
        }
        TokenCommand::List(target) => return list(target, output).await,
        TokenCommand::Revoke {
            target,
            label,
            all,
            jwts,
        } => {
            let name = target.name.clone();
            let body = RevokeTokens {
                name,
                label,
                all,
                jwts,
            };
            (target, "tokens/revoke", json!(body))
        }
        TokenCommand::Confirm(target) => {
            let name = target.name.clone();
            (target, "tokens/confirm", json!(ConfirmTokens { name }))
        }
    };
    let done = order(&target.via.node()?, action, &body).await?;
    Ok(tell(&done, None, output))
}

impl NewToken {
    fn body(&self) -> Result<bodies::NewToken, Failure> {
        let seconds = |time: Duration| {
            let seconds = u32::try_from(time.as_secs()).ok().and_then(NonZeroU32::new);
            seconds.ok_or_else(|| Failure::usage("--expires-in must be from 1 s to 136 years"))
        };
        Ok(bodies::NewToken {
            label: Some(self.label.clone()),
            role: Some(Role::from_str(&self.role, false).map_err(Failure::usage)?),
            expires_in: self.expires_in.map(seconds).transpose()?,
            secret: None,
        })
    }
}

async fn issue(
    target: &Target,
    action: &str,
    body: Value,
    output: Output,
) -> Result<Exit, Failure> {
    let done = order(&target.via.node()?, action, &body).await?;
    if output == Output::Json {
        println!("{done}");
    } else {
        let IssuedToken {
            message,
            token,
            user,
            ..
        } = read(&done)?;
        println!("{token}");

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
    let list: TokenList = read(&answer)?;
    let mut table = table(&["label", "user", "role", "state", "expires_at"], 4);
    for it in list.tokens {
        let role = it.role.as_str().to_owned();
        table.add_row([it.label, it.user, role, it.state, or_dash(it.expires_at)]);
    }
    println!("{table}");
    if let Some(first) = list.jwt_not_before {
        println!("A JWT needs an `iat` of at least {first}.");
    }
    Ok(Exit::Success)
}
