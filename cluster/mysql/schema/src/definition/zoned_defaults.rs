//! The constant default of a TIMESTAMP is kept in UTC, like its values. A session declares and sees it in its own zone.

use tidegate_mysql_functions::dates::Moment;
use tidegate_mysql_functions::read_date;
use tidegate_mysql_functions::zones::Zone;

use super::super::types::{Context, MysqlError};
use super::{ColumnDefinition, DefaultValue, Form};

/// The session's `time_zone`.
pub fn session_zone(context: &Context<'_>) -> Zone {
    let found = context
        .variables
        .iter()
        .find(|(name, _)| name == "time_zone");
    found
        .and_then(|(_, name)| Zone::named(name))
        .unwrap_or(Zone::Fixed(0))
}

impl ColumnDefinition {
    /// [`Self::settle_default`] for a default that was declared in this zone.
    pub fn settle_default_in(&mut self, zone: &Zone) -> Result<(), MysqlError> {
        if let Some(DefaultValue::Text(text)) = &mut self.default
            && self.kind.class().is_time()
            && let Some(local) = zone.without_offset(text)
        {
            *text = local;
        }
        self.settle_default()?;
        if let Some(local) = self.default_instant(zone) {
            let utc = Some(zone.utc(local)).filter(|utc| zone.local(*utc) == local);
            let utc = utc.ok_or_else(|| self.invalid_default("the time zone skips it"))?;
            self.default = self.default_at(utc);
        }
        Ok(())
    }

    /// The default as a session in this zone sees it.
    pub fn default_in(&self, zone: &Zone) -> Option<DefaultValue> {
        match self.default_instant(zone) {
            Some(utc) => self.default_at(zone.local(utc)),
            None => self.floating_default().or_else(|| self.default.clone()),
        }
    }

    /// In microseconds since 1970, if the zone makes a difference to it.
    fn default_instant(&self, zone: &Zone) -> Option<i64> {
        match &self.default {
            Some(DefaultValue::Text(text)) if self.form == Form::Utc && !zone.is_utc() => {
                read_date::from_text(text)?.moment.to_micros()
            }
            _ => None,
        }
    }

    fn default_at(&self, micros: i64) -> Option<DefaultValue> {
        let text = Moment::from_micros(micros).map(|it| it.whole(self.kind.decimals().into()));
        text.map(DefaultValue::Text)
            .or_else(|| self.default.clone())
    }
}
