//! The home of a name creates, lists, revokes and confirms its tokens.

use tidegate_access::auth::tenants::Key;
use tidegate_engine::clock;

use super::Lifecycle;
use crate::model::account::{Account, Seal, Token};
use crate::model::entry::Entry;
use crate::model::error::{Result, refused, unknown};
use crate::model::name::Name;
use crate::model::rules::check_home;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::tenant_answers::{TenantToken, TokenList};
use crate::peers::tenant_orders::TokenOrder;

const TOKENS_MAX: usize = 32;

impl Lifecycle {
    /// Carries out an order, and answers with the tokens that the name has afterwards.
    pub(crate) async fn obey_tokens(
        &self,
        term: &Term,
        name: Name,
        order: TokenOrder,
    ) -> Result<TokenList> {
        if self.catalog.is_default(name.as_str()) {
            return Err(refused(
                "the default database has only the tokens of the tokens file: see `tidegate token`",
            ));
        }
        let what = match &order {
            TokenOrder::List => return self.list_tokens(term, &name),
            TokenOrder::Create(key) => format!("has the token `{}`", key.label),
            TokenOrder::Revoke(label) => format!("has no token {label:?} now"),
            TokenOrder::RevokeAll => "has no tokens now".to_owned(),
            TokenOrder::RevokeJwts => "refuses the JWTs that were issued until now".to_owned(),
            TokenOrder::Confirm => "has no disabled tokens now".to_owned(),
        };
        let (changed, now) = (name.clone(), term.clone());
        let change = move |view: &View| -> Result<Vec<Entry>> {
            let before = account_of(view, &changed)?;
            let grants = matches!(order, TokenOrder::Create(_) | TokenOrder::Confirm);
            if grants && view.named(&changed).is_none() {
                return Err(unknown(&changed).into());
            }
            let after = apply(
                before.clone(),
                order,
                Seal::new(&now, view.map.home(&changed).number),
            )?;
            if after == before {
                return Ok(Vec::new());
            }
            Ok(vec![Entry::Account(changed, after)])
        };
        let is_changed = !self.catalog.enter(term, change).await?.is_empty();
        let note = if is_changed {
            ""
        } else {
            "; nothing had to be changed"
        };
        let message = format!("database `{name}` {what}{note}");
        tracing::info!(target: "audit", "{message}");
        let mut answer = self.list_tokens(term, &name)?;
        answer.message = Some(message);
        Ok(answer)
    }

    fn list_tokens(&self, term: &Term, name: &Name) -> Result<TokenList> {
        let view = self.host.view();
        let account = account_of(&view, name)?;
        let seal = Seal::new(term, view.map.home(name).number);
        let line = |token: &Token| {
            let key = &token.key;
            let state = match (has_expired(key), token.is_enabled(seal)) {
                (true, _) => "expired",
                (false, true) => "active",
                (false, false) => "disabled",
            };
            TenantToken {
                label: key.label.clone(),
                user: key.user(name.as_str()),
                role: key.role,
                expires_at: key.expires_at,
                state: state.to_owned(),
            }
        };
        Ok(TokenList {
            message: None,
            tokens: account.tokens.iter().map(line).collect(),
            jwt_not_before: account.jwt_not_before,
        })
    }
}

fn account_of(view: &View, name: &Name) -> Result<Account> {
    check_home(view, name)?;
    match view.accounts.get(name) {
        None if view.rows_named(name).next().is_none() => Err(unknown(name).into()),
        account => Ok(account.cloned().unwrap_or_default()),
    }
}

fn has_expired(key: &Key) -> bool {
    key.expires_at
        .is_some_and(|it| it <= clock::now_ms() / 1000)
}

fn apply(mut account: Account, order: TokenOrder, seal: Seal) -> Result<Account> {
    match order {
        TokenOrder::List => {}
        TokenOrder::Create(key) => add(&mut account, key, seal)?,
        TokenOrder::Revoke(label) => account.tokens.retain(|it| it.key.label != label),
        TokenOrder::RevokeAll => account.tokens.clear(),
        TokenOrder::RevokeJwts => account.revoke_jwts(),
        TokenOrder::Confirm => account.reseal(|_| Some(seal)),
    }
    Ok(account)
}

fn add(account: &mut Account, key: Key, seal: Seal) -> Result<()> {
    account.tokens.retain(|it| !has_expired(&it.key));
    if account.has(&key, seal) {
        return Ok(());
    }
    let mut others = account.tokens.iter().map(|it| &it.key);
    if let Some(other) = others.find(|it| it.label == key.label || it.hash == key.hash) {
        return Err(refused(format!(
            "the token `{}` has this label or secret: revoke it first, or choose another",
            other.label
        )));
    }
    if account.tokens.len() >= TOKENS_MAX {
        return Err(refused(format!(
            "a database has at most {TOKENS_MAX} tokens: revoke one first"
        )));
    }
    account.tokens.push(Token {
        key,
        seal: Some(seal),
    });
    Ok(())
}
