//! A sign-up creates a database and its first token in one commit.

use tidegate_engine::ErrorCode;

use super::Orders;
use crate::lifecycle::Extras;
use crate::model::account::{Account, Seal, Token};
use crate::model::error::{Result, exists};
use crate::model::name::Name;
use crate::model::term::Term;
use crate::model::view::View;
use crate::peers::tenant_answers::SignedUp;
use crate::peers::tenant_orders::Signup;

impl Orders {
    /// Takes the name to the shard with most room. A name in use stays, because the sign-up may be a repeated one.
    pub(super) async fn place_signup(&self, name: &Name, signup: &Signup) -> Result<Name> {
        match self
            .routing
            .place_new(name, signup.template.as_ref(), None)
            .await
        {
            Err(error) if error.code == ErrorCode::DatabaseExists => {
                Ok(self.routing.home_of(name).await?.home.shard)
            }
            placed => placed,
        }
    }

    pub(super) async fn sign_up(
        &self,
        term: &Term,
        name: Name,
        signup: Signup,
    ) -> Result<SignedUp> {
        let Signup {
            template,
            size_limit,
            key,
        } = signup;
        let seal = Seal::new(term, self.host.view().map.home(&name).number);
        let account = Some(Account {
            tokens: vec![Token {
                key: key.clone(),
                seal: Some(seal),
            }],
            ..Account::default()
        });
        let created = match template {
            _ if self.catalog.row(&name).is_some() => Err(exists(&name)),
            None => {
                self.lifecycle
                    .create_empty_with(term, name.clone(), size_limit, account)
                    .await
            }
            Some(from) => {
                self.fork(
                    term,
                    from,
                    name.clone(),
                    None,
                    Extras {
                        size_limit,
                        account,
                    },
                )
                .await
            }
        };
        let database = match created {
            Ok(done) => done.database,
            Err(error) if error.code == ErrorCode::DatabaseExists => {
                let repeated = |view: &View| {
                    let has_key = view
                        .accounts
                        .get(&name)
                        .is_some_and(|it| it.has(&key, seal));
                    view.named(&name).filter(|_| has_key).cloned()
                };
                Some(self.catalog.read_settled(term, repeated)?.ok_or(error)?)
            }
            Err(error) => return Err(error),
        };
        let message = format!(
            "database `{name}` was created with the token `{}`",
            key.label
        );
        tracing::info!(target: "audit", "{message}");
        Ok(SignedUp {
            message,
            database,
            shard: self.catalog.shard(),
        })
    }
}
