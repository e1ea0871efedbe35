//! Lists that do not depend on tables.

use tidegate_sql::value::Value;

use super::Listing;
use super::description::{entries, first_word};
use crate::definition::pads;
use crate::spelling::default_collation;

/// `SHOW ENGINES`
pub fn engines() -> Listing {
    let mut listing = Listing::new("Engine Support Comment Transactions XA Savepoints");
    let comment = "Tidegate's only engine, under the name that applications ask for";
    listing.push(
        ["InnoDB", "DEFAULT", comment, "YES", "NO", "YES"]
            .map(Value::from)
            .into(),
    );
    listing
}

/// `SHOW CHARACTER SET`
pub fn charsets() -> Listing {
    let mut listing = Listing::new("Charset Description _ #Maxlen");
    listing.columns[2].0 = "Default collation".into();
    for (name, rest) in entries("charset") {
        let (length, description) = first_word(rest);
        listing.push(vec![
            name.into(),
            description.into(),
            default_collation(name).into(),
            length.parse().map_or(Value::Null, Value::Integer),
        ]);
    }
    listing
}

/// `SHOW COLLATION`
pub fn collations() -> Listing {
    let mut listing = Listing::new("Collation Charset #Id Default Compiled #Sortlen Pad_attribute");
    for (name, id) in entries("collation") {
        let charset = name.split('_').next().unwrap_or(name);
        let default = if name == default_collation(charset) {
            "Yes"
        } else {
            ""
        };
        let pad = if pads(name) { "PAD SPACE" } else { "NO PAD" };
        listing.push(vec![
            name.into(),
            charset.into(),
            id.parse().map_or(Value::Null, Value::Integer),
            default.into(),
            "Yes".into(),
            Value::Integer(1),
            pad.into(),
        ]);
    }
    listing
}

/// Lists that are always empty here, by the words behind SHOW.
pub fn empty(words: &str) -> Option<Listing> {
    let names = match words {
        "WARNINGS" | "ERRORS" => "Level #Code Message",
        "EVENTS" => {
            "Db Name Definer Time_zone Type Execute_at Interval_value Interval_field Starts Ends Status \
             #Originator character_set_client collation_connection Database_Collation"
        }
        "PLUGINS" => "Name Status Type Library License",
        "OPEN TABLES" => "Database Table #In_use #Name_locked",
        "MASTER STATUS" => "File #Position Binlog_Do_DB Binlog_Ignore_DB Executed_Gtid_Set",
        "SLAVE STATUS" | "REPLICA STATUS" => "Replica_IO_State",
        "SLAVE HOSTS" => "#Server_id Host #Port #Master_id Slave_UUID",
        "REPLICAS" => "#Server_Id Host #Port #Source_Id Replica_UUID",
        _ => return None,
    };
    Some(Listing::new(names))
}
